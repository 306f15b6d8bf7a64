// Every page works without this script. It writes numbers and times as the browser does, keeps a
// page fresh, and goes on with a search that has found nothing yet.
"use strict";

const numbers = new Intl.NumberFormat();
const times = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });
const retryMS = 3000;
// A row must not move away under a pointer that is about to press its button.
const pointerRestMS = 2000;

let timer;
let pointerMoved = -Infinity;

function decorate(root) {
  for (const e of root.querySelectorAll("data")) e.textContent = numbers.format(Number(e.value));
  for (const e of root.querySelectorAll("time")) e.textContent = times.format(new Date(e.dateTime));
  for (const e of root.querySelectorAll("[data-copy]")) e.hidden = !navigator.clipboard;
  for (const e of root.querySelectorAll("[data-all]")) e.hidden = false;
}

// inUse reports whether new content would take something away from the user.
function inUse() {
  const main = document.querySelector("main");
  const changed = (e) => (e.type === "checkbox" ? e.checked : e.value !== e.defaultValue);
  return (
    main.querySelector("details[open], :focus-visible") !== null ||
    [...main.querySelectorAll("input, textarea")].some(changed) ||
    !document.getSelection().isCollapsed ||
    performance.now() - pointerMoved < pointerRestMS
  );
}

// load replaces the content by that of an address, unless the user has begun to work with it.
async function load(address) {
  let page;
  try {
    const answer = await fetch(address, { headers: { Accept: "text/html", "X-Refresh": "yes" } });
    page = new DOMParser().parseFromString(await answer.text(), "text/html").querySelector("main");
  } catch {
    page = null;
  }
  document.getElementById("stale").hidden = page !== null;
  if (page === null || inUse()) {
    timer = setTimeout(refresh, retryMS);
    return;
  }
  decorate(page);
  document.querySelector("main").replaceWith(page);
  history.replaceState(null, "", address);
  plan();
}

function refresh() {
  if (document.hidden || inUse()) timer = setTimeout(refresh, 1000);
  else load(location.href);
}

function plan() {
  clearTimeout(timer);
  const further = document.querySelector("[data-continue]");
  const footer = document.querySelector("[data-refresh]");
  if (further) load(further.href);
  else if (footer) timer = setTimeout(refresh, Number(footer.dataset.refresh));
}

document.addEventListener("pointermove", (event) => {
  if (event.target.closest?.("tbody")) pointerMoved = performance.now();
});

document.addEventListener("click", async ({ target }) => {
  if (target.matches("[data-all]")) {
    for (const box of target.closest("table").querySelectorAll("[name=id]")) box.checked = target.checked;
  } else if (target.matches("[data-copy]")) {
    await navigator.clipboard.writeText(target.previousElementSibling.textContent);
    target.textContent = "Copied";
  }
});

document.addEventListener("submit", ({ target }) => {
  const { at, zone } = target.elements;
  if (zone && at.value) zone.value = new Date(at.value).getTimezoneOffset();
});

decorate(document);
plan();
