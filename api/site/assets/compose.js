// The form for new pastes: its queue of files, its prices and its terms. It runs after page.js and results.js, whose functions it uses.
"use strict";

const spans = {h: 1, d: 24, y: 8766};
const duplicates = "If the first attempt succeeded, this creates a duplicate";

function compose(form) {
  const field = form.elements, text = field.content, picker = field.file, list = byID("files"), wrong = byID("wrong"), sum = byID("sum");
  const results = newResults(list, !form.dataset.user, postList), paid = byID("paid"), send = form.querySelector("[type=submit]");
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

  // hoursOf returns for how long a choice of the field "Expires after" keeps a paste.
  function hoursOf(choice, size) {
    const period = choice.match(/^(\d+)([hdy])$/);
    if (choice === "never") return Infinity;
    return period ? period[1] * spans[period[2]] : longestHours(size);
  }

  // loadPage resolves to this page as it is now, or to null. A page without the session must not replace the terms,
  // or the paste would become anonymous.
  async function loadPage() {
    try {
      const page = await fetchPage(form.dataset.page), fresh = page.getElementById("compose");
      return fresh && (fresh.dataset.user || !form.dataset.user) ? page : null;
    } catch {
      return null;
    }
  }

  // updateBalance takes notice of a deposit or a charge that was made after the page was opened.
  async function updateBalance() {
    const page = await loadPage(), fresh = page?.getElementById("paid");
    if (!fresh) return;
    paid.dataset.balance = fresh.dataset.balance;
    document.querySelector(".who").replaceWith(page.querySelector(".who"));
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
    for (const id of ["limits", "paid-limit"]) {
      if (page.getElementById(id)) byID(id)?.replaceWith(page.getElementById(id));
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
    const nameOf = (size) => queue.find((item) => !item.done && item.file.size === size)?.name || "the text";
    const tooLarge = (name, size, limit) => "Too large: " + name + " has " + size + ", and " + sizeText(Number(limit)) + " is the limit";
    let why = "";
    lacksFunds = cents > 0 && cents > paid.dataset.balance;
    if (largest > max) why = tooLarge(nameOf(Math.max(...sizes)), sizeText(Math.ceil(largest)) + (field.encrypt.checked ? " when encrypted" : ""), max) + (form.dataset.more ? ". " + form.dataset.more : "");
    else if (sizes.length > 0 && hours < wanted) why = "A paste of " + sizeText(Math.ceil(largest)) + " is kept for at most " + Math.floor(longest / 24) + " days. Choose a shorter period";
    else if (large.length === 0) why = "";
    else if (Math.max(...large) > paid.dataset.max) why = tooLarge(nameOf(Math.max(...large)), sizeText(Math.max(...large)), paid.dataset.max);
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

  // post sends one paste and resolves to the answer, which has an error, or a url and how the paste is kept.
  async function post(name, content, item) {
    const body = newBody(), encrypts = field.encrypt.checked;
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
    for (const option of ["extension", "expires_in", "private", "password", "burn"]) {
      if (encrypts && option === "extension") continue;
      const input = field[option];
      if (!input.disabled && input.value && (input.type !== "checkbox" || input.checked)) body.append(option, input.value);
    }
    body.append("filename", encrypts ? "encrypted.txt" : name);
    body.append(item && !encrypts ? "file" : "content", content);
    const kept = {isSecret: isNote(), isPrivate: body.get("private") === "true", hours: hoursOf(field.expires_in.value, new Blob([content]).size)};
    const answer = await transmit(form.action + "?note=" + Number(kept.isSecret), body, item, duplicates);
    if (answer.url) answer.url += key;
    return {...answer, ...kept};
  }

  // upload sends a large file. The node charges no more than the price that the page has shown, and only once.
  async function upload(name, item, days, cents, alone) {
    const taken = {error: "Not uploaded, because you have an upload with this name. Select the checkbox to replace it, or use another name"};
    if (await askAboutName(paid.dataset.to, name, item, item.file.size)) return taken;
    if (!queue.includes(item)) return {error: "Cancelled"};

    const body = newBody(), tick = item.row.querySelector(":checked");
    if (tick) body.append(tick.name, tick.value);
    body.append("days", days);
    body.append("cents", cents);
    body.append("call", item.call + "-" + days);
    body.append("file", item.file, name);
    const answer = await transmit(paid.dataset.to + (alone ? "?opens=1" : ""), body, item, paid.dataset.price > 0 ? "You will be charged only once" : "");
    if (answer.isOutdated && await askAboutName(paid.dataset.to, name, item, "")) return {...answer, error: taken.error};
    if (answer.url && !alone) await updateBalance();
    return {...answer, hours: (answer.expires - Date.now()) / 36e5};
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
        if (request.status >= 300) answer = {error: answer.error || "Error " + request.status, isOutdated: [409, 413].includes(request.status)};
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

  // listPeriod returns the shortest period on offer that outlasts the given hours, or else the longest.
  function listPeriod(hours, size) {
    const possible = Array.from(field.expires_in.options, (option) => ({value: option.value, hours: hoursOf(option.value, size)}))
      .filter((period) => period.value === "never" || period.hours <= longestHours(size)).sort((a, b) => a.hours - b.hours);
    return (possible.find((period) => period.hours >= hours) || possible.at(-1)).value;
  }

  // postList makes a paste of links, and opens it.
  async function postList(links, isPrivate, hours) {
    const body = newBody();
    body.append("expires_in", listPeriod(hours, new Blob([links]).size));
    if (isPrivate || field.private.value === "true") body.append("private", "true");
    body.append("filename", "files.md");
    body.append("content", links);
    const answer = await transmit(form.action + "?note=0", body, null, duplicates);
    if (answer.isOutdated) await updateTerms();
    if (answer.error) fault(answer.error);
    else location.href = answer.url + "?view=rendered";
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
    const isOne = waiting.length + (text.value ? 1 : 0) === 1, failures = [];
    const alone = isOne && !queue.some((item) => item.done); // leaving the page would lose the earlier links
    let last = {};
    for (const [i, item] of waiting.entries()) {
      if (!queue.includes(item)) continue; // removed while others were sent
      const name = isOne && field.filename.value || item.file.name;
      last = await (isLarge(item.file.size) ? upload(name, item, days, prices[i], alone) : post(name, item.file, item));
      results.finish(item, last);
      if (last.error) failures.push(item.file.name + ": " + last.error);
      if (last.isOutdated) break;
    }
    if (text.value && !last.isOutdated) {
      last = await post(field.filename.value, text.value, null);
      if (last.error) failures.push(last.error);
      else if (!alone) {
        const item = {name: field.filename.value || "Text", row: make("li", "", ""), state: make("span", "num", ""), stop: make("span", "", "")};
        item.row.append(make("span", "", item.name), item.state, item.stop);
        list.append(item.row);
        queue.push(item);
        results.finish(item, last);
        text.value = "";
      }
    }
    if (last.isOutdated) await updateTerms();
    fault([...failures, tell()].filter(Boolean).join(". "));
    results.gather();
    busy = false;
    form.classList.remove("busy");
    if (alone && last.url) results.open(last);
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
