// Package pastewizard serves the API and the HTML pages of the pastebin PasteWizard. Its pastes can have a
// password or be deleted on first reading ("burn after reading"), and its API tokens have scopes. The rest of
// the code calls these pastes "notes", to distinguish them from those of package paste69, another pastebin API.
//
// The API is served under /api/v1, the pages at the root. Both packages serve the path /p/:id; the id decides
// which of them answers. A handler reads credentials and fields, calls package node, and renders the result.
package pastewizard
