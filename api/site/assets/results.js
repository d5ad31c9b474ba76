// What the node answers in the front page's list of files: questions and links. It runs after page.js, whose functions it uses.
"use strict";

async function fetchPage(url) {
  const answer = await fetch(url, {cache: "no-store", headers: {Accept: "text/html"}});
  return new DOMParser().parseFromString(await answer.text(), "text/html");
}

// askAboutName puts the node's question into a file's row if another upload has the name, and resolves to whether it
// is unanswered. The node refuses such a file too, but only after receiving it.
async function askAboutName(uploadPage, name, item, size) {
  const page = await fetchPage(uploadPage + "?" + new URLSearchParams({name, size})).catch(() => null);
  const question = page?.getElementById("taken"), tick = item.row.querySelector("input");
  if (!question || tick?.checked && tick.value === question.querySelector("input").value) return false;
  tick?.closest(".later").remove();
  question.removeAttribute("id");
  question.classList.add("later");
  item.row.append(question);
  return true;
}

// newResults manages the finished rows of a list. postList(text, isPrivate, hours) makes one more paste of their links.
function newResults(list, isAnonymous, postList) {
  const together = make("p", "choices", ""), made = [];
  const uncopied = new Set(); // links with a key, which exists only in this page

  window.addEventListener("beforeunload", (event) => { if (uncopied.size > 0) event.preventDefault(); });

  function copyButton(className, label, links) {
    const button = make("button", className, label);
    button.dataset.copy = links.join("\n");
    button.addEventListener("copied", () => links.forEach((link) => uncopied.delete(link)));
    arm(button);
    return button;
  }

  // finish shows the node's answer in an item's row. The form shows the reason for a failure.
  function finish(item, answer) {
    item.stop.textContent = "Remove";
    if (answer.error) {
      item.state.textContent = answer.error === "Cancelled" ? answer.error : "Failed";
      return;
    }
    item.done = true;
    made.push({...answer, name: item.name});
    if (keyOf(answer.url)) uncopied.add(answer.url);
    item.row.classList.add("linked");
    item.row.querySelector(".later")?.remove();

    const link = make("a", "", answer.url);
    link.href = answer.url;
    link.target = "_blank";
    item.state.replaceChildren(link);
    item.stop.replaceWith(copyButton("button slim", "Copy link", [answer.url]));
    if (answer.message) item.row.append(make("span", "note later", answer.message));
    if (!isAnonymous || !answer.delete_url) return;

    // Without an account, only this link deletes the paste.
    const later = make("span", "note later", "To delete it later, save this link and keep it private: ");
    later.append(make("code", "", answer.delete_url), " ", copyButton("button slim", "Copy delete link", [answer.delete_url]));
    item.row.append(later);
  }

  // gather offers the links of several pastes at once: to copy them, and as one more paste that lists them.
  function gather() {
    if (made.length < 2) return;
    together.replaceChildren(copyButton("button", "Copy all links", made.map((paste) => paste.url)));
    list.after(together);

    const hasKeys = made.some((paste) => keyOf(paste.url));
    if (hasKeys) together.append(make("span", "note", "Save these links before you leave this page. Their keys are stored nowhere else."));
    if (hasKeys || made.some((paste) => paste.isSecret)) return; // the list would give the secrets away

    // The list follows its pastes, and not the form, which may have been changed since.
    const isPrivate = made.some((paste) => paste.isPrivate), hours = Math.max(...made.map((paste) => paste.hours));
    const name = (paste) => paste.name.replace(/\s+/g, " ").replace(/[!-/:-@[-`{-~]/g, "\\$&");
    const links = made.map((paste) => "- [" + name(paste) + "](" + paste.url + ")\n").join("");
    const one = make("button", "button", "Create one link for all" + (isPrivate ? " (visible only to you)" : ""));
    together.append(one);
    one.addEventListener("click", async () => {
      one.disabled = true;
      await postList(links, isPrivate, hours);
      one.disabled = false;
    });
  }

  // open leaves the page for a single paste. Its key then is in the address bar.
  function open(answer) {
    uncopied.delete(answer.url);
    location.href = answer.page || answer.url;
  }

  return {finish, gather, open};
}
