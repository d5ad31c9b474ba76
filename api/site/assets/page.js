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

// New paste.

const spans = {h: 1, d: 24, y: 8766};

function compose(form) {
  const field = form.elements, text = field.content, picker = field.file, list = byID("files"), wrong = byID("wrong"), sum = byID("sum");
  const max = Number(form.dataset.max), low = Number(form.dataset.low), high = Number(form.dataset.high), reference = Number(form.dataset.reference);
  const together = make("p", "choices", ""), paid = byID("paid"), send = form.querySelector("[type=submit]"), terms = sum.textContent;
  let queue = [], busy = false;
  picker.multiple = true;
  byID("drop").hidden = false;

  const isNote = () => Boolean(field.password.value || field.burn.checked);
  const isProtected = () => isNote() || field.encrypt.checked || field.private.value === "true";
  const fault = (message) => { wrong.textContent = message; wrong.hidden = !message; };

  byID("encryption").hidden = !window.isSecureContext;

  // Files that are too large for a paste become uploads, if the visitor can pay. price is the node's formula.
  const isLarge = (size) => Boolean(paid) && size > max;
  const price = (size) => size <= 64 ? 0 : Math.ceil(size * byID("days").value * paid.dataset.price / (30 * 2 ** 30));
  const money = (cents) => "$" + (cents / 100).toFixed(2);
  const total = (sizes) => sizes.reduce((a, b) => a + b, 0);
  const until = (hours) => "until " + new Date(Date.now() + hours * 36e5).toLocaleDateString("en-GB", {day: "numeric", month: "long", year: "numeric"});

  // tell says what will be sent, until when it stays, and what it costs. It returns why it can't be sent, or "".
  function tell() {
    const files = queue.filter((item) => !item.done).map((item) => item.file.size);
    const large = files.filter(isLarge), sizes = files.filter((size) => !isLarge(size)), cents = total(large.map(price));
    if (text.value) sizes.push(new Blob([text.value]).size);
    const largest = Math.max(0, ...sizes) * (field.encrypt.checked ? 4 / 3 : 1); // base64 takes more
    const chosen = field.expires_in.value.match(/^(\d+)([hdy])$/);
    const hours = chosen ? chosen[1] * spans[chosen[2]] : 24 * (low + (high - low) * (1 - Math.min(1, largest / reference)));
    const never = field.expires_in.value === "never" || !chosen && isNote();
    const line = (some, many, end, cost) => some.length === 0 ? [] : [(some.length > 1 ? some.length + many : "") + sizeText(total(some)), end, sum.dataset.copies, cost].filter(Boolean).join(" · ");
    sum.textContent = [].concat(
      line(sizes, " pastes, ", never ? "never expires" : until(hours), sum.dataset.free),
      paid ? line(large, " uploads, ", until(24 * byID("days").value), cents ? money(cents) : sum.dataset.free) : []).join("\n") || terms;
    send.textContent = cents ? "Upload and pay " + money(cents) : large.length ? "Upload" : "Create paste";
    if (paid) paid.hidden = large.length === 0;
    offerShortLink(files.length > 0);
    const tooLarge = (size, limit) => "Too large: " + sizeText(size) + ", and " + sizeText(Number(limit)) + " is the limit";
    let why = "";
    if (largest > max) why = tooLarge(largest, max) + (form.dataset.more ? ". " + form.dataset.more : "");
    else if (large.length === 0) why = "";
    else if (Math.max(...large) > paid.dataset.max) why = tooLarge(Math.max(...large), paid.dataset.max);
    else if (isProtected()) why = "A file above " + sizeText(max) + " cannot be private, encrypted, password-protected or burned after reading. To keep it private, upload it to a bucket";
    else if (cents > paid.dataset.balance) why = "This costs " + money(cents) + ", and your balance is " + money(paid.dataset.balance);
    fault(why);
    return why;
  }

  // A text that is only a URL can become a short link instead, unless it is to be protected, which a link can't be.
  function offerShortLink(hasFiles) {
    if (byID("shorten")) byID("shorten").hidden = hasFiles || isProtected() || !/^\s*https?:\/\/\S+\s*$/i.test(text.value);
  }

  byID("shorten")?.addEventListener("click", () => {
    const link = byID("short-link");
    link.elements.target.value = text.value.trim();
    link.elements.title.value = field.filename.value;
    link.elements.expires_in.value = field.expires_in.value;
    link.requestSubmit();
  });

  function add(files) {
    for (const file of files) {
      const item = {file, name: file.name, call: Date.now() + "-" + Math.random(), row: make("li", "", ""), state: make("span", "soft num", sizeText(file.size)), stop: make("button", "button slim", "Remove")};
      item.stop.setAttribute("aria-label", "Remove " + file.name);
      item.stop.addEventListener("click", () => {
        if (item.request) {
          item.request.abort();
          return;
        }
        queue = queue.filter((other) => other !== item);
        item.row.remove();
        tell();
      });
      item.row.append(make("span", "", file.name), item.state, item.stop);
      list.append(item.row);
      queue.push(item);
    }
    picker.value = "";
    tell();
  }

  // post sends one paste and resolves to the answer, which has an error or a url. A list of others has no
  // options of its own.
  async function post(name, content, item, isList) {
    const body = new FormData(), encrypts = !isList && field.encrypt.checked;
    let key = "";
    if (encrypts) {
      try {
        const paste = await encrypt(name || "paste." + (field.extension.value || "txt"), content);
        content = paste.text;
        key = "#" + paste.key;
      } catch {
        return {error: "The browser could not read or encrypt it"};
      }
      if (item && !queue.includes(item)) return {error: "Cancelled"};
    }
    for (const option of isList ? ["expires_in", "private"] : ["extension", "expires_in", "private", "password", "burn"]) {
      if (encrypts && option === "extension") continue;
      const input = field[option];
      if (!input.disabled && input.value && (input.type !== "checkbox" || input.checked)) body.append(option, input.value);
    }
    body.append("filename", encrypts ? "encrypted.txt" : name);
    body.append(item && !encrypts ? "file" : "content", content);
    const answer = await transmit(form.action + "?note=" + Number(!isList && isNote()), body, item, "If the first attempt succeeded, this creates a duplicate");
    if (answer.url) answer.url += key;
    return answer;
  }

  // upload sends a large file. The node charges no more than the price that the page has shown, and only once.
  async function upload(name, item, days, cents) {
    const body = new FormData();
    body.append("days", days);
    body.append("cents", cents);
    body.append("call", item.call + "-" + days);
    body.append("file", item.file, name);
    const answer = await transmit(paid.dataset.to, body, item, paid.dataset.price > 0 ? "You will be charged only once" : "");
    if (answer.url) paid.dataset.balance = answer.balance;
    return answer;
  }

  // transmit sends a form, with progress if it has a file. again says what a second try does.
  function transmit(url, body, item, again) {
    return new Promise((resolve) => {
      const request = new XMLHttpRequest();
      request.open("POST", url);
      request.setRequestHeader("Accept", "application/json");
      request.onload = () => {
        let answer = {};
        try { answer = JSON.parse(request.responseText); } catch { /* a proxy may answer with anything */ }
        if (request.status >= 300) answer = {error: answer.error || "Error " + request.status};
        resolve(answer);
      };
      request.onerror = async () => resolve({error: item && await unreadable(item.file) || "The connection was lost. Your input has been kept, so you can try again. " + again});
      request.onabort = () => resolve({error: "Cancelled"});
      if (item) {
        const bar = make("progress", "", "");
        bar.setAttribute("aria-label", item.name);
        bar.max = 1;
        bar.value = 0;
        item.row.append(bar);
        item.request = request;
        item.stop.textContent = "Cancel";
        item.stop.setAttribute("aria-label", "Cancel " + item.name);
        const start = Date.now();
        request.upload.onprogress = (event) => {
          bar.value = event.loaded / event.total;
          const left = Math.round((Date.now() - start) / 1000 * (event.total / event.loaded - 1));
          item.state.textContent = sizeText(event.loaded) + " of " + sizeText(event.total) + (left > 1 ? " · " + left + " s left" : "");
        };
        request.onloadend = () => { bar.remove(); item.request = null; };
      }
      request.send(body);
    });
  }

  function finish(item, answer) {
    item.stop.textContent = "Remove";
    item.state.textContent = answer.error || "";
    if (answer.error) return;
    item.done = true;
    item.url = answer.url;
    const link = make("a", "", answer.url);
    link.href = answer.url;
    item.state.append(link);
    const button = make("button", "button slim", "Copy link");
    button.dataset.copy = answer.url;
    item.stop.replaceWith(button);
    arm(button);
  }

  // gather offers the links of several pastes at once: to copy them, and as one more paste that lists them.
  function gather() {
    const made = queue.filter((item) => item.url);
    if (made.length < 2) return;
    together.replaceChildren();
    list.after(together);
    const all = make("button", "button", "Copy all links"), one = make("button", "button", "Create one link for all");
    all.dataset.copy = made.map((item) => item.url).join("\n");
    arm(all);
    together.append(all);
    if (isNote() || made.some((item) => keyOf(item.url))) return; // the list would give the secrets away
    together.append(one);
    one.addEventListener("click", async () => {
      one.disabled = true;
      const name = (item) => item.name.replace(/\s+/g, " ").replace(/[!-/:-@[-`{-~]/g, "\\$&");
      const answer = await post("files.md", made.map((item) => "- [" + name(item) + "](" + item.url + ")\n").join(""), null, true);
      one.disabled = false;
      if (answer.error) fault(answer.error);
      else location.href = answer.url + "?view=rendered";
    });
  }

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    delete form.dataset.sent;
    if (busy || tell()) return;
    const waiting = queue.filter((item) => !item.done);
    const days = paid && byID("days").value, prices = waiting.map((item) => isLarge(item.file.size) && price(item.file.size)); // as shown at the click
    if (!text.value && waiting.length === 0) {
      fault("Enter some text or choose a file first");
      return;
    }
    busy = true;
    fault("");
    form.classList.add("busy");
    const alone = waiting.length + (text.value ? 1 : 0) === 1;
    let last = {};
    for (const [i, item] of waiting.entries()) {
      if (!queue.includes(item)) continue; // removed while others were sent
      const name = alone && field.filename.value || item.file.name;
      last = await (isLarge(item.file.size) ? upload(name, item, days, prices[i]) : post(name, item.file, item));
      finish(item, last);
      if (last.error) fault(item.file.name + ": " + last.error);
    }
    if (text.value) {
      last = await post(field.filename.value, text.value, null);
      if (last.error) fault(last.error);
      else if (!alone) {
        const item = {name: field.filename.value || "Text", row: make("li", "", ""), state: make("span", "num", ""), stop: make("span", "", "")};
        item.row.append(make("span", "", item.name), item.state, item.stop);
        list.append(item.row);
        queue.push(item);
        finish(item, last);
        text.value = "";
      }
    }
    if (wrong.hidden) tell();
    gather();
    busy = false;
    form.classList.remove("busy");
    if (alone && last.url) location.href = last.page || last.url;
  });

  form.addEventListener("input", tell);
  picker.addEventListener("change", () => add(picker.files));
  document.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  });
  onDrop((data) => {
    const folders = Array.from(data.items, (item) => item.webkitGetAsEntry?.()).filter((entry) => entry?.isDirectory).map((entry) => entry.name);
    add(Array.from(data.files).filter((file) => !folders.includes(file.name)));
    if (folders.length > 0) fault("Folders cannot be uploaded as pastes: " + folders.join(", ") + ". Drop the files themselves, or upload the folder to a bucket");
  });
  // Office programs copy a picture of the text along with the text.
  document.addEventListener("paste", (event) => { if (!event.clipboardData.getData("text/plain")) add(event.clipboardData.files); });
  tell();
}

if (byID("compose")) compose(byID("compose"));
