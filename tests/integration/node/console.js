// Drives the console in Chromium: console.js URL HOST:PORT single, or cluster PID-OF-THE-LEADER.
// The server has the password "secret".
const http = require("node:http");
const { assert, withBrowser, openPage, until, bury, fillShop } = require("./browser.js");

const [url, addr, phase, leaderPID] = process.argv.slice(2);

async function logIn(page, user, password) {
  await page.goto("/");
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await press(page, button(page, "Log in"));
}

const button = (where, name) => where.getByRole("button", { name, exact: true }).first();
const link = (where, name) => where.getByRole("link", { name, exact: true }).first();
const row = (page, text) => page.locator("tbody tr", { hasText: text }).first();
const shown = (page) => page.locator("body").innerText();

// press clicks, and waits for the next page.
async function press(page, target) {
  await Promise.all([page.waitForEvent("load"), target.click()]);
}

// act presses a button. It expects a question if `asks` is given, and then a notice with the command.
async function act(page, target, { asks, says, command }) {
  await press(page, target);
  if (asks) {
    assert.match(await shown(page), asks);
    assert.match(await page.locator(".command code").innerText(), command);
    await press(page, button(page, "Yes, do it"));
  }
  const notice = await page.getByRole("status").filter({ hasNotText: /^Warning:/ }).innerText();
  assert.match(notice, says);
  assert.match(notice, command);
}

async function search(page, text) {
  await page.getByRole("searchbox").fill(text);
  await press(page, button(page, "Search"));
}

// A newcomer finds out why an order was not processed, and sends it back.
async function lostOrder(page, redis) {
  assert.match(await page.locator("tbody tr").first().innerText(), /dead letters/);
  await press(page, link(page, "Dead letters"));
  await search(page, "4711");
  assert.equal(await page.locator(".messages tbody tr").count(), 1);
  await press(page, page.locator(".messages .id a"));
  assert.match(await shown(page), /a worker gave it up[^]*last to worker-2[^]*bank does not answer[^]*"region": "eu"[^]*became a dead letter/);
  await act(page, button(page, "Send back"), { asks: /1 dead letter/, says: /Sent back 1 dead letter/, command: /XREDRIVE \{orders\}:dead IDS 1/ });
  assert.equal(await redis.xlen("{orders}:dead"), 4);
}

async function deadLetters(page, redis) {
  await page.goto("/dead?key={orders}:dead");
  await press(page, button(page, "Send back selected"));
  assert.match(await shown(page), /Nothing is selected/);
  await row(page, "order 4708").getByRole("checkbox").check();
  await act(page, button(page, "Send back selected"), { asks: /1 dead letter/, says: /Sent back 1/, command: /IDS 1/ });
  await row(page, "order 4709").getByRole("checkbox").check();
  await act(page, button(page, "Delete selected"), { asks: /deletes 1 message/, says: /Deleted 1/, command: /XDEL/ });
  await search(page, '.data.region == "us" and .order > 4710');
  await act(page, button(page, "Send back all that match"), { asks: /back 1 dead letter/, says: /Sent back 1/, command: /FILTER '.data.region == "us".* COUNT 1/ });
  await page.goto("/dead");
  await act(page, button(row(page, "billing"), "Send back all"), { asks: /back 1 dead/, says: /Sent back 1/, command: /STREAM orders GROUP billing REASON fatal/ });
  assert.deepEqual([await redis.xlen("{orders}:dead"), await redis.xlen("{jobs:mail}:dead")], [0, 1]);
}

// Letters go back by their error, and corrected ones to their own group alone.
async function failures(page, redis) {
  await redis.call("XGROUP", "CREATE", "bills", "payers", "0", "MKSTREAM");
  await bury(redis, "bills", "payers", [["name", "Müller", "amount", "12,50", "note", "\na\r\nb", "raw", Buffer.from([255])], ["name", "Li", "amount", "?"]], "no number\nline 7");
  await bury(redis, "bills", "payers", [["data", '{"amount":250}'], ["data", '{"amount":5}']], "no bank");
  await redis.call("XGROUP", "CREATE", "bills", "others", "$");
  await page.goto("/dead?stream=bills");
  await search(page, "data.amount > 200");
  assert.match(await shown(page), /1 match\b/);
  await search(page, "");
  await act(page, button(row(page, "no bank"), "Send back these"), { asks: /2 dead letters/, says: /Sent back 2/, command: /ERROR 'no bank' BYCAUSE COUNT 2/ });
  await search(page, "name=müller");
  await press(page, link(page, 'Search all fields for the text "müller"'));
  await press(page, link(row(page, "Müller"), "Correct"));
  assert.match(await shown(page), /no number\nline 7/);
  await button(page, "Correct and send back").click();
  await page.getByText("no field is changed").waitFor();
  await page.getByLabel("Value of amount").fill("12.50");
  await act(page, button(page, "Correct and send back"), { says: /No other group/, command: /XCORRECT \{bills\}:dead \S+ SET amount 12\.50(\n|$)/ });
  await press(page, page.locator(".messages .id a"));
  await press(page, link(page, "Correct"));
  await button(page.locator(".pair").last(), "Remove").click();
  await page.getByLabel("Value of name").fill("L\\x65e");
  await page.getByLabel("as a byte").check();
  await act(page, button(page, "Correct and send back"), { says: /corrected/, command: /REPLACE name Lee(\n|$)/ });
  assert.equal(await redis.xreadgroup("GROUP", "others", "w", "STREAMS", "bills", ">"), null);
  const [[, again]] = await redis.xreadgroup("GROUP", "payers", "w", "STREAMS", "bills", ">");
  assert.equal(again.length, 4);
  await redis.call("XNACK", "bills", "payers", "FAIL", "IDS", 1, again[0][0], "ERROR", "still no bank\nline 9");
  await page.goto("/group?key=bills&group=payers");
  await press(page, row(page, "still no bank").getByRole("link"));
  assert.match(await shown(page), /last error in the group payers[^]*line 9/);
  await act(page, button(page, "Make it a dead letter"), { says: /Gave up 1/, command: /XNACK bills payers FATAL/ });
  await press(page, page.getByRole("link", { name: "Open its dead letter" }));
  assert.match(await shown(page), /This is a dead letter[^]*line 9/);
  await redis.del("bills", "{bills}:dead");
}

async function queues(page, redis) {
  await page.goto("/");
  await act(page, button(row(page, "billing"), "Pause"), { says: /Paused/, command: /XGROUP CFGSET orders billing PAUSED yes/ });
  await act(page, button(row(page, "billing"), "Resume"), { says: /again/, command: /PAUSED default/ });
  await search(page, "audi");
  await press(page, link(page, "audit"));
  await page.getByText("Add a message").click();
  await page.getByLabel("Value of user").fill("new");
  await redis.xadd("audit", "*", "user", "live-one");
  await page.getByText("live-one").waitFor(); // the list follows, and the form keeps its focus
  await page.keyboard.type(" one");
  await button(page.locator(".pair").last(), "Remove").click();
  await button(page, "Another field").click();
  await page.getByLabel("Value", { exact: true }).fill('{"order":4711}');
  await button(page, "Add").click();
  await page.getByText("needs the name of a field").waitFor();
  await page.getByLabel("Field", { exact: true }).last().fill("data");
  await page.route("**/do?*", (route) => route.abort(), { times: 1 });
  await button(page, "Add").click();
  await page.getByText("may or may not have arrived").waitFor();
  await page.context().clearCookies();
  await press(page, button(page, "Add"));
  await page.getByLabel("Password").fill("secret");
  await press(page, button(page, "Log in"));
  await act(page, button(page, "Add"), { says: /Added the message/, command: /XADD audit '\*' user 'new one' data '\{"order":4711\}'/ });
  await page.getByText("Options", { exact: true }).click();
  await page.getByLabel("MAXAGE").fill("7d");
  await act(page, button(row(page, /^\s*MAXAGE/), "Change"), { asks: /MAXAGE/, says: /changed/, command: /XCFGSET audit MAXAGE 7d/ });
  await page.getByText("Trim or delete").click();
  await page.getByLabel("Keep the newest").fill("2");
  await act(page, button(page, "Trim"), { asks: /all but the newest 2/, says: /Deleted 1 message/, command: /XTRIM audit MAXLEN 2/ });
  await page.getByLabel("Select all").check();
  await act(page, button(page, "Delete selected"), { asks: /2 messages/, says: /Deleted 2/, command: /XDEL audit/ });
  await page.getByText("Trim or delete").click();
  await act(page, button(page, "Delete the stream"), { asks: /audit/, says: /Deleted 1 stream/, command: /DEL audit/ });
  assert.equal(await redis.exists("audit"), 0);
}

async function group(page, redis) {
  await page.goto("/group?key=orders&group=shipping");
  assert.match(await shown(page), /Keys that wait/);
  await page.locator("[name=id]").first().check();
  await act(page, button(page, "Give back selected"), { says: /Gave back 1/, command: /XNACK orders shipping SILENT/ });
  await page.getByLabel("Select all").check();
  await act(page, button(page, "Acknowledge selected"), { asks: /2 messages/, says: /Acknowledged 2/, command: /XACK orders shipping/ });
  await act(page, button(row(page, "packer"), "Remove"), { asks: /packer/, says: /held 0/, command: /DELCONSUMER orders shipping packer/ });
  await page.getByText("Options").first().click();
  assert.match(await row(page, /^\s*MAXDELIVER/).innerText(), /policy shop/);
  await page.getByLabel("MAXDELIVER").fill("many");
  await act(page, button(row(page, /^\s*MAXDELIVER/), "Change"), { asks: /MAXDELIVER/, says: /cannot be 'many'/, command: /XGROUP CFGSET/ });
  assert.equal(await page.getByRole("textbox").inputValue(), "many");
  await page.getByRole("textbox").fill("7");
  await act(page, button(page, "Change"), { asks: /MAXDELIVER/, says: /changed/, command: /shipping MAXDELIVER 7/ });
  await page.locator("summary", { hasText: "Position" }).click();
  await page.getByLabel("Read on after").fill("$");
  await act(page, button(page, "Move the position"), { asks: /skips/, says: /moved/, command: /XGROUP SETID orders shipping '\$'/ });
  await page.locator("summary", { hasText: "Position" }).click();
  await act(page, button(page, "Delete the group"), { asks: /shipping/, says: /Deleted 1 group/, command: /XGROUP DESTROY/ });
  assert.equal((await redis.xinfo("GROUPS", "orders")).length, 1);
}

async function later(page, redis) {
  await page.goto("/later");
  await row(page, "cleo").getByRole("textbox").fill("3d");
  await act(page, button(row(page, "cleo"), "Change"), { says: /new time/, command: /XDELAY jobs:mail \S+ 3d/ });
  await act(page, button(row(page, "cleo"), "Cancel"), { asks: /deletes/, says: /Cancelled 1/, command: /XDEL jobs:mail/ });
  await act(page, button(row(page, "bob"), "Run now"), { asks: /now/, says: /added now/, command: /XDELAY jobs:mail \S+ 0/ });
  await until("the delayed message arrives", async () => (await redis.call("XDELAYED", "jobs:mail")).length === 0);
  await act(page, button(row(page, "daily"), "Run now"), { asks: /daily/, says: /Added/, command: /XSCHEDULE RUN jobs:export daily/ });
  await press(page, link(page, "Change"));
  await page.getByRole("textbox").fill((await page.getByRole("textbox").inputValue()).replace("0 9", "30 8"));
  await act(page, button(page, "Change"), { says: /changed/, command: /CRON '30 8 \* \* 1-5' TZ Europe\/Berlin '\*' kind 'sales report'/ });
  await act(page, button(row(page, "daily"), "Cancel"), { asks: /daily/, says: /Cancelled 1 schedule/, command: /XSCHEDULE DEL/ });
}

async function server(page, redis) {
  const other = redis.duplicate({ connectionName: "to-be-ended", retryStrategy: null });
  const ended = new Promise((resolve) => other.once("end", resolve));
  await other.ping();
  await page.goto("/server");
  assert.match(await shown(page), /Disk free[^]*Refusals[^]*a login/);
  await act(page, button(row(page, "to-be-ended"), "End"), { asks: /closes/, says: /Ended 1 client/, command: /CLIENT KILL ID/ });
  await ended;
}

// Markup, a field of 10 MB and a key of 1 KB of odd bytes stay text, and buttons still find the key.
async function oddData(page, redis) {
  const markup = `<img src=x onerror=alert(1)><script>alert(2)</script>"'><a href="javascript:alert(3)">x</a>`;
  const key = Buffer.concat([Buffer.from(markup + "\\x41"), Buffer.from(Array.from({ length: 1024 }, (_, i) => i % 256).filter((c) => c !== 0x7b && c !== 0x7d))]).subarray(0, 1000);
  const large = Buffer.alloc(10 << 20, "<b>\xff", "latin1");
  await redis.call("XGROUP", "CREATE", key, markup, "0", "MKSTREAM");
  await bury(redis, key, markup, [[markup, markup, "json", JSON.stringify({ [markup]: markup }), "large", large]], markup);
  const staysText = async () => {
    assert.equal(await page.locator("main :is(img, script, b b, [href^=javascript])").count(), 0);
    assert.ok((await shown(page)).includes("<img src=x onerror=alert(1)>"));
    assert.ok((await page.content()).length < 4 << 20);
  };
  await page.goto("/");
  await staysText();
  await act(page, button(row(page, "onerror"), "Pause"), { says: /Paused/, command: /\\xff/ });
  await press(page, row(page, "onerror").getByRole("link").nth(1));
  await staysText();
  await press(page, page.locator("h1 a"));
  await search(page, "onerror");
  await staysText();
  await press(page, link(page, "dead letters"));
  await staysText();
  await press(page, page.locator(".messages .id a"));
  await staysText();
  await press(page, link(page, "Correct"));
  await staysText();
  await press(page, link(page, "Go back"));
  const file = await page.request.get(await link(page, "Download 10.0 MB").getAttribute("href"));
  assert.ok(large.equals(await file.body()));
  await act(page, button(page, "Send back"), { asks: /1 dead/, says: /Sent back 1/, command: /XREDRIVE/ });
  await redis.del(key);
}

// A page of another site presses nothing, even of the same host, to which the cookie is sent.
async function otherSite(page, redis) {
  const target = `${url}/do?do=delete-stream&key=orders&sure=yes`;
  const site = http.createServer((_, response) => {
    response.setHeader("Content-Type", "text/html");
    response.end(`<iframe src="${url}/"></iframe><img src="${target}"><form method="post" action="${target}"><button>Win</button></form>`);
  });
  await new Promise((resolve) => site.listen(0, "127.0.0.1", resolve));
  const other = await page.context().newPage();
  await other.goto(`http://127.0.0.1:${site.address().port}/`);
  assert.equal(await other.frames()[1].locator("nav").count(), 0);
  await press(other, button(other, "Win"));
  assert.match(await shown(other), /cross-origin/);
  assert.equal(await redis.exists("orders"), 1);
  await other.close();
  site.close();
  site.closeAllConnections();
}

// A user who may read some keys sees these and no buttons. His browser has no JavaScript.
async function fewRights(browser, redis) {
  await redis.acl("SETUSER", "reader", "on", ">reads", "~jobs:*", "~{jobs:*", "+@read");
  await redis.acl("LOG", "RESET");
  const page = await openPage(browser, url, { javaScriptEnabled: false });
  await logIn(page, "reader", "reads");
  for (const path of ["/", "/queue?key=jobs:mail", "/group?key=jobs:mail&group=senders", "/dead", "/later", "/server"]) {
    await page.goto(path);
    assert.doesNotMatch(await shown(page), /orders|NOPERM|Correct/, path);
    assert.deepEqual((await page.locator("button").allTextContents()).filter((name) => !["Log out", "Search"].includes(name)), [], path);
  }
  assert.deepEqual(await redis.acl("LOG"), []);
  await page.goto("/dead");
  assert.match(await shown(page), /ann@example/);
  await page.goto("/queue?key=orders");
  assert.match(await shown(page), /NOPERM/);
  await redis.acl("SETUSER", "reader", "off");
  await page.goto("/");
  await button(page, "Log in").waitFor();
}

const phases = {
  async single(browser, redis) {
    await fillShop(redis);
    const page = await openPage(browser, url);
    await logIn(page, "", "wrong");
    assert.match(await shown(page), /password is wrong/);
    await logIn(page, "", "secret");
    for (const step of [lostOrder, deadLetters, failures, queues, group, later, server, oddData, otherSite]) await step(page, redis);
    await press(page, button(page, "Log out"));
    await button(page, "Log in").waitFor();
    await fewRights(browser, redis);
  },

  // The console is that of a follower. It acts before and after its leader dies.
  async cluster(browser, redis) {
    await fillShop(redis);
    const page = await openPage(browser, url);
    await logIn(page, "", "secret");
    await lostOrder(page, redis);
    await failures(page, redis);
    process.kill(Number(leaderPID), "SIGKILL");
    await until("the queues are back", async () => {
      await page.goto("/");
      return /billing/.test(await shown(page));
    });
    await page.goto("/dead");
    await act(page, button(row(page, "billing"), "Send back all"), { asks: /4 dead letters/, says: /Sent back 4/, command: /COUNT 4/ });
    await until("the page tells of the dead node", async () => {
      await page.goto("/server");
      return /failed/.test(await shown(page));
    });
    await page.goto("/");
    assert.match(await shown(page), /does not answer/);
    await page.goto("/server");
    await act(page, button(page, "Hand over"), { says: /handed over/, command: /CLUSTER TRANSFER/ });
  },
};

withBrowser(addr, "secret", phases[phase]);
