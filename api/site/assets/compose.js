// The form for new pastes: its queue of files, its prices and its terms. It runs after page.js, whose functions it uses.
"use strict";

const spans = {h: 1, d: 24, y: 8766};

function compose(form) {
  const field = form.elements, text = field.content, picker = field.file, list = byID("files"), wrong = byID("wrong"), sum = byID("sum");
  const together = make("p", "choices", ""), paid = byID("paid"), send = form.querySelector("[type=submit]");
  let queue = [], busy = false, lacksFunds = false, max = Number(form.dataset.max), terms = sum.textContent;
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

  // longestHours is the node's formula for how long a paste may be kept.
  function longestHours(size) {
    const low = Number(form.dataset.low), high = Number(form.dataset.high);
    return Math.floor(24 * (low + (high - low) * (1 - Math.min(1, size / form.dataset.reference))));
  }

  // loadPage resolves to this page as it is now, or to null. A page without the session must not replace the terms,
  // or the paste would become anonymous.
  async function loadPage() {
    try {
      const answer = await fetch(form.dataset.page, {cache: "no-store", headers: {Accept: "text/html"}});
      const page = new DOMParser().parseFromString(await answer.text(), "text/html"), fresh = page.getElementById("compose");
      return fresh && (fresh.dataset.user || !form.dataset.user) ? page : null;
    } catch {
      return null;
    }
  }

  // updateBalance takes notice of a deposit that was made after the page was opened.
  async function updateBalance() {
    const fresh = (await loadPage())?.getElementById("paid");
    if (fresh) paid.dataset.balance = fresh.dataset.balance;
  }

  // updateTerms takes over the present terms, once a refusal has stated them.
  async function updateTerms() {
    const page = await loadPage();
    if (!page) return;
    for (const id of ["compose", "short-link", "paid", "sum"]) {
      const own = byID(id), fresh = page.getElementById(id);
      if (!own || !fresh) continue;
      Object.assign(own.dataset, fresh.dataset);
      own.querySelectorAll("[name^=term_]").forEach((input) => input.remove());
      own.prepend(...fresh.querySelectorAll("[name^=term_]"));
    }
    for (const id of ["expiry", "days"]) {
      const own = byID(id), fresh = page.getElementById(id), chosen = own?.value;
      if (!own || !fresh) continue;
      own.replaceChildren(...fresh.options);
      own.selectedIndex = Math.max(0, Array.from(own.options).findIndex((option) => option.value === chosen));
    }
    max = Number(form.dataset.max);
    terms = page.getElementById("sum").textContent;
    sum.dataset.free = page.getElementById("sum").dataset.free || "";
  }

  // newBody returns a form that begins with the terms that the page has shown.
  function newBody() {
    const body = new FormData();
    form.querySelectorAll("[name^=term_]").forEach((input) => body.append(input.name, input.value));
    return body;
  }

  // tell says what will be sent, until when it stays, and what it costs. It returns why it can't be sent, or "".
  function tell() {
    const files = queue.filter((item) => !item.done).map((item) => item.file.size);
    const large = files.filter(isLarge), sizes = files.filter((size) => !isLarge(size)), cents = total(large.map(price));
    if (text.value) sizes.push(new Blob([text.value]).size);
    const largest = Math.max(0, ...sizes) * (field.encrypt.checked ? 4 / 3 : 1); // base64 takes more
    const chosen = field.expires_in.value.match(/^(\d+)([hdy])$/);
    const longest = longestHours(largest), wanted = chosen ? chosen[1] * spans[chosen[2]] : longest;
    const hours = isNote() ? wanted : Math.min(wanted, longest);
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
    lacksFunds = cents > 0 && cents > paid.dataset.balance;
    if (largest > max) why = tooLarge(largest, max) + (form.dataset.more ? ". " + form.dataset.more : "");
    else if (sizes.length > 0 && hours < wanted) why = "A paste of " + sizeText(Math.ceil(largest)) + " is kept for at most " + Math.floor(longest / 24) + " days. Choose a shorter period";
    else if (large.length === 0) why = "";
    else if (Math.max(...large) > paid.dataset.max) why = tooLarge(Math.max(...large), paid.dataset.max);
    else if (isProtected()) why = "A file above " + sizeText(max) + " cannot be private, encrypted, password-protected or burned after reading. To keep it private, upload it to a bucket";
    else if (lacksFunds) why = "This costs " + money(cents) + ", and your balance is " + money(paid.dataset.balance);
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
    const body = newBody(), encrypts = !isList && field.encrypt.checked;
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
    const body = newBody();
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
        if (request.status >= 300) answer = {error: answer.error || "Error " + request.status, isOutdated: request.status === 409};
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
    item.row.classList.add("linked");
    item.url = answer.url;
    const link = make("a", "", answer.url);
    link.href = answer.url;
    item.state.append(link);
    const button = make("button", "button slim", "Copy link");
    button.dataset.copy = answer.url;
    item.stop.replaceWith(button);
    arm(button);
    if (form.dataset.user || !answer.delete_url) return;

    // Without an account, only this link deletes the paste.
    const later = make("span", "note later", "To delete it later, save this link and keep it private: "), keep = make("button", "button slim", "Copy delete link");
    keep.dataset.copy = answer.delete_url;
    later.append(make("code", "", answer.delete_url), " ", keep);
    item.row.append(later);
    arm(keep);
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
      if (answer.isOutdated) await updateTerms();
      if (answer.error) fault(answer.error);
      else location.href = answer.url + "?view=rendered";
    });
  }

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    delete form.dataset.sent;
    if (!busy && tell() && lacksFunds) await updateBalance();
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
      if (last.isOutdated) break;
    }
    if (text.value && !last.isOutdated) {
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
    if (last.isOutdated) {
      const refusal = wrong.textContent;
      await updateTerms();
      fault([refusal, tell()].filter(Boolean).join(". "));
    }
    if (wrong.hidden) tell();
    gather();
    busy = false;
    form.classList.remove("busy");
    if (alone && last.url) location.href = last.page || last.url;
  });

  form.addEventListener("input", tell);
  window.addEventListener("focus", async () => {
    if (busy || !lacksFunds) return;
    await updateBalance();
    tell();
  });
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
