// Every page works without this script. It writes numbers and times as the browser does, keeps a
// page fresh, goes on with a search that has found nothing yet, and helps with the form of a message.
"use strict";

const numbers = new Intl.NumberFormat();
const times = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });
const retryMS = 1500;
// A row must not move away under a pointer that is about to press its button.
const pointerRestMS = 1000;

let timer;
let loading = false;
let pointerMoved = -Infinity;

function decorate(root) {
  for (const e of root.querySelectorAll("data")) e.textContent = numbers.format(Number(e.value));
  for (const e of root.querySelectorAll("time")) e.textContent = times.format(new Date(e.dateTime));
  for (const e of root.querySelectorAll("[data-copy]")) e.hidden = !navigator.clipboard;
  for (const e of root.querySelectorAll("[data-all], [data-remove]")) e.hidden = false;
}

const parse = (html) => new DOMParser().parseFromString(html, "text/html");

// inUse reports whether replacing a part of the page would take something away from the user.
function inUse(part) {
  const active = "details[open], :focus-visible, :active";
  const changed = (e) => (e.type === "checkbox" ? e.checked : e.value !== e.defaultValue);
  const selection = document.getSelection();
  return (
    part.matches(active) ||
    part.querySelector(active) !== null ||
    [...part.querySelectorAll("input, textarea")].some(changed) ||
    (!selection.isCollapsed && selection.containsNode(part, true)) ||
    (part.matches(":hover") && performance.now() - pointerMoved < pointerRestMS)
  );
}

// partsOf returns the children of main, by names that stay the same when their content changes.
function partsOf(main) {
  const parts = new Map();
  for (const part of main.children) {
    let name = [part.tagName, part.getAttribute("id"), part.className, part.querySelector("summary, thead th")?.firstChild?.textContent].join();
    while (parts.has(name)) name += "+";
    parts.set(name, part);
  }
  return parts;
}

// update brings in the parts that have changed and are not in use. The others are not even moved,
// so they keep their focus.
function update(main, next) {
  const old = partsOf(main);
  const fresh = partsOf(next);
  for (const [name, part] of old) {
    if (!inUse(part) && !part.isEqualNode(fresh.get(name) ?? null)) part.remove();
  }
  let last = null;
  for (const [name, part] of fresh) {
    const kept = old.get(name);
    last = kept?.isConnected ? kept : main.insertBefore(part, last ? last.nextSibling : main.firstChild);
  }
}

// load brings the page to the content of an address.
async function load(address) {
  let page;
  loading = true;
  try {
    const answer = await fetch(address, { headers: { Accept: "text/html", "X-Refresh": "yes" } });
    page = parse(await answer.text()).querySelector("main");
  } catch {
    page = null;
  }
  loading = false;
  document.getElementById("stale").hidden = page !== null;
  const main = document.querySelector("main");
  // A login would leave the page. The user's own form leads to one that keeps the input.
  if (page === null || (page.querySelector("form[action=login]") && [...main.children].some(inUse))) {
    timer = setTimeout(refresh, retryMS);
    return;
  }
  decorate(page);
  main.querySelector("[data-continue]")?.removeAttribute("data-continue");
  update(main, page);
  if (address !== location.href) history.replaceState(null, "", address);
  plan();
}

function refresh() {
  clearTimeout(timer);
  if (!document.hidden && !loading) load(location.href);
}

function plan() {
  clearTimeout(timer);
  const further = document.querySelector("[data-continue]");
  const footer = document.querySelector("[data-refresh]");
  if (further) load(further.href);
  else if (footer) timer = setTimeout(refresh, Number(footer.dataset.refresh));
}

function addPair(form) {
  const pair = form.querySelector(".pair").cloneNode(true);
  for (const e of pair.querySelectorAll("input, textarea")) e.value = e.defaultValue = "";
  Object.assign(pair.querySelector("textarea"), { placeholder: "Value", ariaLabel: "Value", rows: 1 });
  pair.querySelector("small")?.remove();
  form.querySelector(".pairs").append(pair);
  pair.querySelector("input").focus();
}

// send posts the form of a message, and leaves the page only after a success. So the input stays
// even if the server is down or a proxy refuses it.
async function send(form) {
  const button = form.querySelector(".first");
  const refusal = form.querySelector(".refusal");
  button.disabled = refusal.hidden = true;
  try {
    const answer = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
    if (answer.redirected) return location.assign(answer.url);
    const page = parse(await answer.text());
    if (page.querySelector("form[action=login]")) return form.submit();
    form.elements.warned.value = page.querySelector("[name=warned]")?.value ?? "";
    refusal.textContent = (page.querySelector(".notice > p, .problem") ?? page.body).textContent.trim() || `Status ${answer.status}`;
  } catch {
    refusal.textContent = "The server does not answer. The message may or may not have arrived, so look before you try again.";
  }
  button.disabled = refusal.hidden = false;
}

// The Back button may bring a page back as it was left.
window.addEventListener("pageshow", () => {
  for (const button of document.querySelectorAll(".editor .first")) button.disabled = false;
});

document.addEventListener("visibilitychange", () => {
  if (document.querySelector("[data-refresh]")) refresh();
});

document.addEventListener("pointermove", (event) => {
  if (event.target.closest?.("tbody")) pointerMoved = performance.now();
});

document.addEventListener("click", async (event) => {
  const { target } = event;
  if (target.matches("[data-all]")) {
    for (const box of target.closest("table").querySelectorAll("[name=id]")) box.checked = target.checked;
  } else if (target.matches("[data-copy]")) {
    await navigator.clipboard.writeText(target.previousElementSibling.textContent);
    target.textContent = "Copied";
  } else if (target.matches("[name=more]")) {
    event.preventDefault();
    addPair(target.form);
  } else if (target.matches("[data-remove]")) {
    if (target.form.querySelectorAll(".pair").length === 1) addPair(target.form);
    target.closest(".pair").remove();
  }
});

document.addEventListener("submit", (event) => {
  const { target } = event;
  if (target.matches(".editor")) {
    event.preventDefault();
    send(target);
  }
  const { at, zone } = target.elements;
  if (zone && at.value) zone.value = new Date(at.value).getTimezoneOffset();
});

decorate(document);
plan();
