// The script of a bucket's page: uploads with progress, and links to private files.
// It runs after page.js and uses its functions. Without it, the form of the page uploads files.
"use strict";

const MiB = 2 ** 20;
const partsFrom = 64 * MiB; // larger files go in parts
const partSize = 32 * MiB, partsMax = 10000;
const atOnce = 3; // files
const tries = 6; // of one request, while the node can't be reached or has no leader

const pause = (seconds) => new Promise((done) => { setTimeout(done, 1000 * seconds); });

// filesOf adds the files below an entry of a drop to all. Their names begin with those of their folders.
async function filesOf(entry, folder, all) {
  const name = folder + entry.name;
  if (entry.isFile) {
    all.push({name, file: await new Promise((done, fail) => { entry.file(done, fail); })});
    return;
  }
  const reader = entry.createReader();
  for (let empty = true; ; empty = false) {
    const some = await new Promise((done, fail) => { reader.readEntries(done, fail); });
    if (some.length === 0) {
      if (empty) all.push({name: name + "/", file: new File([], "")});
      return;
    }
    for (const below of some) await filesOf(below, name + "/", all);
  }
}

function uploads(form) {
  const list = byID("sending"), sum = byID("sum"), picker = form.elements.file, replace = form.elements.replace;
  const waiting = [];
  let running = 0, stored = 0, total = 0;
  const files = {stored: 0, total: 0}; // without empty folders

  const isFile = (item) => !item.name.endsWith("/");
  const tell = (text) => { sum.textContent = text || files.stored + " of " + files.total + (files.total === 1 ? " file uploaded" : " files uploaded"); };

  // showList loads the list anew, and the new page repeats the count. A reload would send a refused form again.
  function showList() {
    const page = location.pathname + location.search;
    try { if (files.total > 0) sessionStorage.setItem("uploaded " + page, sum.textContent); } catch { /* storage may be off */ }
    location.replace(page);
  }

  try {
    const key = "uploaded " + location.pathname + location.search;
    sum.textContent = sessionStorage.getItem(key);
    sessionStorage.removeItem(key);
  } catch { /* storage may be off */ }

  function once(item, method, query, body) {
    return new Promise((done) => {
      const request = new XMLHttpRequest();
      const call = item.id; // a request that is sent again gets the first answer
      const terms = form.elements.private && method !== "DELETE" ? {private: "1", folder: form.dataset.folder} : {};
      request.open(method, location.pathname + "?" + new URLSearchParams({key: form.dataset.folder + item.name, call, ...terms, ...query}));
      request.setRequestHeader("Accept", "application/json");
      request.setRequestHeader("Content-Type", item.file.type || "application/octet-stream");
      if (!replace.checked) request.setRequestHeader("If-None-Match", "*");
      request.upload.onprogress = (event) => {
        const sent = Math.min(item.sent + event.loaded, item.file.size);
        item.bar.value = sent;
        item.state.textContent = sizeText(sent) + " of " + sizeText(item.file.size);
      };
      request.onloadend = () => done(request);
      item.request = request;
      request.send(body);
    });
  }

  // send returns the answer to a request. It repeats the request while that may help.
  async function send(item, method, query, body) {
    for (let n = 1; ; n++) {
      const answer = await once(item, method, query, body);
      if (answer.status >= 200 && answer.status < 300) return answer;
      if (item.stopped) throw new Error("Canceled");
      const unread = answer.status === 0 && await unreadable(item.file);
      if (unread) throw new Error(unread);
      if (n === tries || ![0, 429, 502, 503, 504].includes(answer.status)) {
        let text = answer.status ? "Error " + answer.status : "Cannot connect to the server";
        try { text = JSON.parse(answer.responseText).error || text; } catch { /* a proxy may answer with anything */ }
        if (answer.status === 404) item.upload = null;
        if (answer.status === 412) sum.after(replace.parentElement); // the message names this checkbox
        throw new Error(text);
      }
      item.state.textContent = "Waiting to retry";
      await pause(Math.max(Number(answer.getResponseHeader("Retry-After")), 2 ** (n - 1)));
    }
  }

  // sendParts sends a file in parts. After a fault it goes on behind the last part that was stored.
  async function sendParts(item) {
    const size = Math.max(partSize, Math.ceil(item.file.size / partsMax / MiB) * MiB);
    if (!item.upload) {
      const answer = await send(item, "POST", {uploads: ""}, null);
      item.upload = {uploadId: answer.responseText.match(/<UploadId>(.*?)</)[1]};
      item.parts = [];
    }
    for (item.sent = item.parts.length * size; item.sent < item.file.size; item.sent += size) {
      const answer = await send(item, "PUT", {...item.upload, partNumber: item.parts.length + 1}, item.file.slice(item.sent, item.sent + size));
      item.parts.push(answer.getResponseHeader("ETag"));
    }
    const parts = item.parts.map((tag, i) => "<Part><PartNumber>" + (i + 1) + "</PartNumber><ETag>" + tag + "</ETag></Part>");
    await send(item, "POST", item.upload, "<CompleteMultipartUpload>" + parts.join("") + "</CompleteMultipartUpload>");
  }

  function show(item) {
    item.row = make("li", "", "");
    item.state = make("span", "soft num", sizeText(item.file.size));
    item.button = make("button", "button slim", "Cancel");
    item.button.setAttribute("aria-label", "Cancel " + item.name);
    item.button.addEventListener("click", () => {
      item.stopped = true;
      item.request.abort();
    });
    item.bar = make("progress", "", "");
    item.bar.setAttribute("aria-label", item.name);
    item.bar.max = Math.max(item.file.size, 1);
    item.bar.value = 0;
    item.row.append(make("span", "", item.name), item.state, item.button, item.bar);
    list.append(item.row);
  }

  async function store(item) {
    item.sent = 0;
    item.stopped = false;
    show(item);
    try {
      if (item.file.size > partsFrom) await sendParts(item);
      else await send(item, "PUT", {}, item.file);
      stored++;
      if (isFile(item)) files.stored++;
      item.row.remove();
    } catch (err) {
      if (item.stopped && item.upload) {
        once(item, "DELETE", item.upload, null);
        item.upload = null;
      }
      item.bar.remove();
      item.state.className = "failure";
      item.state.textContent = err.message;
      const again = make("button", "button slim again", "Try again");
      again.setAttribute("aria-label", "Try " + item.name + " again");
      again.addEventListener("click", () => {
        item.row.remove();
        waiting.push(item);
        work();
      });
      item.button.replaceWith(again);
    }
  }

  async function work() {
    if (running === atOnce) return;
    running++;
    for (let item = waiting.shift(); item; item = waiting.shift()) {
      await store(item);
      tell();
    }
    if (--running > 0) return;
    if (stored === total) showList();
    else if (stored > 0) {
      const link = make("a", "", "Refresh the list");
      link.href = location.href;
      sum.append(". ", link);
    }
  }

  function add(all) {
    form.parentElement.open = false; // it would cover the progress
    total += all.length;
    files.total += all.filter(isFile).length;
    for (const one of all) {
      waiting.push({...one, id: Date.now() + "-" + Math.random()});
      work();
    }
    tell();
  }

  async function addEntries(entries) {
    const all = [];
    tell("Scanning folders");
    for (const entry of entries) {
      try {
        if (entry instanceof File) all.push({name: entry.name, file: entry});
        else await filesOf(entry, "", all);
      } catch {
        tell("Cannot read " + entry.name);
        return;
      }
    }
    add(all);
  }

  document.querySelectorAll("[data-pick]").forEach((button) => {
    button.hidden = false;
    button.addEventListener("click", () => {
      picker.webkitdirectory = button.dataset.pick === "folder";
      picker.click();
    });
  });
  byID("drop").hidden = false;
  picker.hidden = true;
  form.elements.send.hidden = true;
  picker.addEventListener("change", () => {
    add(Array.from(picker.files, (file) => ({name: file.webkitRelativePath || file.name, file})));
    picker.value = "";
  });
  onDrop((data) => addEntries(Array.from(data.items).filter((item) => item.kind === "file").map((item) => item.webkitGetAsEntry() || item.getAsFile())));
  window.addEventListener("beforeunload", (event) => { if (running > 0) event.preventDefault(); });
}

if (byID("upload")) uploads(byID("upload"));

// Links to private files.

// copySigned creates a link that expires, and copies it. It also shows the link with a button, because some
// browsers refuse the clipboard after a request.
async function copySigned(page) {
  const life = "a day", notice = make("div", "notice", ""), close = make("button", "button slim", "Close"), buttons = make("p", "choices", "");
  try {
    const response = await fetch(page, {method: "POST", headers: {Accept: "application/json"}, body: new URLSearchParams({do: "link", life})});
    if (!response.ok) throw new Error(response.status);
    const {url} = await response.json();
    const copied = await copy(url).then(() => true, () => false);
    const again = make("button", "button slim", "Copy"), more = make("a", "", "Choose another expiry");
    again.dataset.copy = url;
    arm(again);
    more.href = page + "#share";
    notice.append(make("p", "", (copied ? "Link copied." : "Your link is ready.") + " Anyone with it can open the file for " + life + "."), make("code", "", url));
    buttons.append(again, close, more);
  } catch {
    notice.classList.add("bad");
    notice.append(make("p", "", "The link could not be created. The file may be gone, or your session may have expired. Reload the page and try again."));
    buttons.append(close);
  }
  close.addEventListener("click", () => notice.remove());
  notice.append(buttons);
  byID("copied").replaceChildren(notice);
}

document.querySelectorAll("[data-sign]").forEach((button) => {
  button.hidden = false;
  button.addEventListener("click", () => copySigned(button.dataset.sign));
});

// Ticks.

const all = byID("all");
if (all) {
  all.hidden = false;
  all.addEventListener("change", () => {
    document.querySelectorAll("[name=pick]").forEach((box) => { box.checked = all.checked; });
  });
  all.form.addEventListener("submit", (event) => {
    if (event.submitter.value !== "zip") return;
    setTimeout(() => { delete all.form.dataset.sent; }, 2000); // a download leaves the page open for more
  });
}
