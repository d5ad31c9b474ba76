// The one script of all pages: copy buttons, ranges of lines, and uploads with progress.
// Pages work without it: what needs it is hidden, or not there, until it runs.
"use strict";

const byID = (id) => document.getElementById(id);

function make(name, className, text) {
  const element = document.createElement(name);
  element.className = className;
  element.textContent = text;
  if (name === "button") element.type = "button";
  return element;
}

// The current tab of a small screen.
document.querySelector(".sub [aria-current]")?.scrollIntoView({block: "nearest", inline: "center"});

// Browsers keep a fragment through the login's form and redirects, without sending it.
byID("login")?.addEventListener("click", (event) => { event.target.hash = location.hash; });

// Dates are written in UTC, for browsers without scripts.
document.querySelectorAll("time").forEach((time) => {
  if (!time.textContent.endsWith(" UTC")) return;
  time.title = time.textContent;
  time.textContent = new Date(time.dateTime).toLocaleString([], {dateStyle: "medium", timeStyle: "short"});
});

// The button for light and dark changes for whom the dark colours of the style sheet are.
let dark = matchMedia("(prefers-color-scheme: dark)").matches;
function wear(look) {
  dark = look === "dark";
  document.documentElement.style.colorScheme = look;
  for (const sheet of document.styleSheets) {
    for (const rule of sheet.cssRules) {
      if (rule.media && rule.cssText.includes("--ground")) rule.media.mediaText = dark ? "all" : "not all";
    }
  }
}
try { // a browser that keeps no data for sites throws
  const kept = localStorage.getItem("look");
  if (kept) wear(kept);
  const button = byID("look");
  button.hidden = false;
  button.addEventListener("click", () => {
    wear(dark ? "light" : "dark");
    localStorage.setItem("look", dark ? "dark" : "light");
  });
} catch {}

document.querySelectorAll("[data-insecure]").forEach((note) => { note.hidden = window.isSecureContext; });

// Copy buttons.

function textOf(button) {
  if (button.dataset.copy !== undefined) return button.dataset.copy;
  const source = byID(button.dataset.copyFrom);
  const rows = source.querySelectorAll(".tx");
  if (rows.length > 0) return Array.from(rows, (row) => row.textContent).join("");
  const words = source.cloneNode(true);
  words.querySelectorAll(".prompt").forEach((prompt) => prompt.remove());
  return words.textContent;
}

// The clipboard API exists on https and localhost only. A selection works everywhere.
async function copy(text) {
  if (navigator.clipboard && window.isSecureContext) {
    await navigator.clipboard.writeText(text);
    return;
  }
  const area = make("textarea", "unseen", "");
  area.value = text;
  document.body.append(area);
  area.select();
  const done = document.execCommand("copy");
  area.remove();
  if (!done) throw new Error("copy");
}

function arm(button) {
  const label = button.textContent;
  let timer;
  button.hidden = false;
  button.addEventListener("click", async () => {
    try {
      await copy(textOf(button));
      button.focus();
      button.textContent = "Copied";
      button.dispatchEvent(new Event("copied"));
    } catch {
      button.textContent = "Press Ctrl+C";
    }
    clearTimeout(timer);
    timer = setTimeout(() => { button.textContent = label; }, 1600);
  });
}

document.querySelectorAll("button[data-copy], button[data-copy-from]").forEach(arm);
document.querySelectorAll(".snippet").forEach((snippet, i) => {
  const code = snippet.querySelector("code");
  if (!code.id) code.id = "snippet-" + i;
  const button = make("button", "button slim", "Copy");
  button.dataset.copyFrom = code.id;
  snippet.append(button);
  arm(button);
});

// Ranges of lines, as in #L5-L9. A click with the Shift key ends a range.

const rangeOf = (hash) => (hash.match(/^#L(\d+)(?:-L?(\d+))?$/) || []).slice(1).filter(Boolean).map(Number).sort((a, b) => a - b);

function markLines() {
  document.querySelectorAll(".row.on").forEach((row) => row.classList.remove("on"));
  const [from, to] = rangeOf(location.hash);
  if (!to) return;
  let row = byID("L" + from);
  if (row) row.scrollIntoView({block: "center"});
  for (let n = from; row && n <= to; n++, row = row.nextElementSibling) row.classList.add("on");
}

if (byID("code")) {
  window.addEventListener("hashchange", markLines);
  markLines();
  byID("code").addEventListener("click", (event) => {
    const [from] = rangeOf(location.hash);
    const [to] = rangeOf(event.target.hash || "");
    if (!event.shiftKey || !from || !to) return;
    event.preventDefault();
    location.hash = "L" + Math.min(from, to) + "-L" + Math.max(from, to);
  });
}

// A form leaves its page only if the node answers, which the site's icon shows: the browser's own page
// for a node that is down has nothing of what was typed. A double click must not send a form twice.
// Somebody may have stopped a form that hung, which scripts can't see. So a later click asks, and the next one sends.
const doubleClick = 1500; // milliseconds
document.querySelectorAll("form[method=post]:not(#compose)").forEach((form) => {
  const notice = make("p", "wrong", ""), say = (text) => { notice.textContent = text; (form.hidden ? byID("compose") : form).before(notice); };
  let probe; // the icon, while it loads
  notice.setAttribute("role", "alert");
  form.addEventListener("submit", (event) => {
    if (event.submitter?.formMethod === "dialog") return; // the button that keeps Enter from sending the form
    if (form.dataset.sent === "now") {
      form.dataset.sent = Date.now();
      return;
    }
    event.preventDefault();
    if (Date.now() - form.dataset.sent < doubleClick) return;
    if (form.dataset.sent && !probe && !notice.isConnected) {
      form.dataset.sent = Date.now();
      say("The form was submitted but the server has not responded, so the change may have been applied. Press the button again to resubmit it");
      return;
    }
    form.dataset.sent = Date.now();
    notice.remove();
    const icon = probe = new Image();
    icon.onload = icon.onerror = (loaded) => {
      if (icon !== probe) return;
      probe = null;
      if (loaded.type === "load") {
        form.dataset.sent = "now";
        form.requestSubmit(event.submitter);
        if (form.dataset.sent === "now") delete form.dataset.sent; // a field has become invalid
      } else {
        delete form.dataset.sent;
        say("The server cannot be reached, so nothing was submitted. Your input has been kept. Try again in a moment");
      }
    };
    icon.src = document.querySelector("link[rel=icon]").href.split("?")[0] + "?" + Date.now();
  });
});
window.addEventListener("pageshow", () => document.querySelectorAll("[data-sent]").forEach((form) => delete form.dataset.sent));

// Encrypted pastes, in the format of package encrypted. The key is behind the # of the link, and never sent.

const encryptedAs = "ringbin-encrypted:1:";
// Mail and chat programs append brackets and tracking parameters to links.
const keyOf = (link) => (link.match(/#([\w-]{43})(?![\w-])/) || [])[1] || "";
const bytesOf = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
const cipher = (iv) => ({name: "AES-GCM", iv, additionalData: new TextEncoder().encode(encryptedAs)});

function base64Of(...parts) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result.split(",")[1]);
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(new Blob(parts));
  });
}

// encrypt resolves to the text of a paste and its key. content is text or a file.
async function encrypt(name, content) {
  const secret = crypto.getRandomValues(new Uint8Array(32)), iv = crypto.getRandomValues(new Uint8Array(12));
  const key = await crypto.subtle.importKey("raw", secret, "AES-GCM", false, ["encrypt"]);
  const plain = await new Blob([name.replaceAll("\0", ""), "\0", content]).arrayBuffer();
  const text = encryptedAs + await base64Of(iv, await crypto.subtle.encrypt(cipher(iv), key, plain));
  return {text, key: (await base64Of(secret)).replaceAll("+", "-").replaceAll("/", "_").replace("=", "")};
}

async function decrypt(text, key) {
  if (!text.startsWith(encryptedAs)) throw new Error("version");
  const sealed = bytesOf(text.slice(encryptedAs.length).trim());
  const secret = await crypto.subtle.importKey("raw", bytesOf(key.replaceAll("-", "+").replaceAll("_", "/")), "AES-GCM", false, ["decrypt"]);
  const plain = new Uint8Array(await crypto.subtle.decrypt(cipher(sealed.subarray(0, 12)), secret, sealed.subarray(12)));
  const end = plain.indexOf(0);
  return {name: new TextDecoder().decode(plain.subarray(0, end)), content: plain.subarray(end + 1)};
}

// reveal decrypts the paste of the page, or says why it can't.
async function reveal(box) {
  const say = (message) => { box.firstElementChild.textContent = message; };
  const key = keyOf(location.href), kept = box.querySelector(".snippet");
  box.querySelectorAll(".choices, .code").forEach((old) => old.remove()); // of another key
  if (!key && /^#[\w-]{10}/.test(location.hash)) return say("The decryption key in this link, the part after the #, is incomplete or damaged. Ask the sender for the complete link.");
  if (!key) return say("This link is missing its decryption key, the part after the #. Ask the sender for the complete link.");
  if (!window.isSecureContext) return say("Decryption in the browser requires HTTPS. Pass the complete link to ringbin get instead.");
  let text;
  try {
    const answer = box.dataset.raw ? await fetch(box.dataset.raw) : null;
    text = answer ? await answer.text() : kept.querySelector("code").textContent;
    if (answer && !answer.ok) throw new Error(answer.status);
  } catch {
    return say("The text could not be loaded. Reload the page to try again.");
  }
  let paste;
  try {
    paste = await decrypt(text, key);
  } catch (fault) {
    if (fault.message === "version") return say("This paste was encrypted by a newer version of ringbin.");
    return say("Decryption failed: the key in this link is wrong, or the paste was modified. Ask the sender for the complete link.");
  }
  const name = paste.name || "Encrypted paste", buttons = make("p", "choices", ""), save = make("a", "button", "Download");
  document.querySelector(".head h1").firstChild.textContent = name + " ";
  save.href = URL.createObjectURL(new Blob([paste.content]));
  save.download = name;
  buttons.append(save);
  say("Decrypted in your browser. The key was not sent to the server.");
  if (kept) kept.hidden = true;
  box.append(buttons);
  try {
    const shown = make("pre", "code", ""), code = make("code", "", new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(paste.content));
    const button = make("button", "button", "Copy text");
    code.id = button.dataset.copyFrom = "code";
    shown.tabIndex = 0;
    shown.append(code);
    buttons.prepend(button);
    arm(button);
    box.append(shown);
  } catch { /* no text: it can only be saved */ }
}

// withKey adds the key to all that leads to the paste: its links to copy, and the forms of its pages.
function withKey() {
  const key = keyOf(location.href), link = byID("link"), whole = (url) => url.split("#")[0] + (key && "#" + key);
  if (byID("keyless")) {
    if (link) link.textContent = whole(link.textContent);
    byID("keyless").hidden = Boolean(key);
  }
  // Burning a paste that this browser cannot decrypt would lose it.
  if (key && !window.isSecureContext) document.querySelector("[data-insecure] ~ form .risky")?.setAttribute("disabled", "");
  if (key) document.querySelectorAll("form").forEach((form) => { if (new URL(form.action).pathname === location.pathname) form.action = whole(form.action); });
  // A link with a key promises encrypted content. The stored paste must not decide whether that is checked.
  if (key && document.querySelector("[data-paste]") && !byID("encrypted") && !byID(key)) {
    const warning = make("p", "wrong", "This link has a key, but the paste is not encrypted. It may have been replaced, so it is not shown.");
    warning.setAttribute("role", "alert");
    byID("main").replaceChildren(warning);
  }
  if (!byID("encrypted")) return;
  document.querySelectorAll(".head [data-copy]").forEach((button) => { button.dataset.copy = whole(button.dataset.copy); });
  reveal(byID("encrypted"));
}

window.addEventListener("hashchange", withKey);
withKey();

// Files to send.

function sizeText(n) {
  if (n < 1024) return n + (n === 1 ? " byte" : " bytes");
  let unit = -1;
  for (; n >= 1024; unit++) n /= 1024;
  return Math.round(n * 10) / 10 + " " + ["KiB", "MiB", "GiB", "TiB"][unit];
}

// unreadable resolves to the reason why the browser can't read a chosen file, or to "". An upload of such a file
// fails like a lost connection.
const unreadable = (file) => (file.size ? file.slice(0, 1) : file).arrayBuffer().then(() => "",
  () => "The file can't be read. If it was changed or moved after you chose it, choose it again");

// onDrop calls take with the files that are dropped anywhere on the page.
function onDrop(take) {
  for (const name of ["dragover", "dragleave", "drop"]) {
    document.addEventListener(name, (event) => {
      if (!event.dataTransfer || !event.dataTransfer.types.includes("Files")) return;
      event.preventDefault();
      document.body.classList.toggle("over", name === "dragover");
      if (name === "drop") take(event.dataTransfer);
    });
  }
}
