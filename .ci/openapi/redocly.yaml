extends: [recommended-strict]
rules:
  tag-description: off # the tags are plain nouns
  operation-2xx-response: off # a short link only redirects, and JSONBin has a route that always fails
  no-unused-components: off # JSONBin describes the files inside its ZIP download
