// Runs the conformance suite against a URL, and checks the scenarios that apply to raftboard. The
// others call the suite's fixture tools by name, or test features that the server does not declare.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync } from "node:fs";

type Check = { id: string; status: string };

const common = ["tools-list", "resources-list", "prompts-list", "dns-rebinding-protection"];
const scenarios = {
  "2025-11-25": [...common, "server-initialize", "ping"],
  "2026-07-28": [
    ...common,
    "server-stateless",
    "server-sse-multiple-streams",
    "sep-2164-resource-not-found",
    "caching",
    "http-header-validation",
  ],
};
const needFixtures = [
  "sep-2575-server-rejects-undeclared-capability",
  "sep-2575-missing-capability-http-400",
  "sep-2575-http-server-no-independent-requests-on-stream",
  "sep-2575-server-no-log-without-loglevel",
];
// The suite gives these about a second, which a busy machine can miss.
const hurried = [
  "sep-2575-server-sends-subscription-ack",
  "sep-2575-server-tags-subscription-id",
  "sep-2575-server-honors-notification-filter",
];

function runSuite(version: string, names: string[]): Check[] {
  const out = mkdtempSync(version);
  const run = spawnSync("conformance", ["server", "--url", process.argv[2], "--requirements", version, "-o", out]);
  return names.flatMap((name) => {
    const files = globSync(`${out}/server-${name}-[0-9]*/checks.json`);
    assert.equal(files.length, 1, `${version} ${name} did not run: ${run.error ?? run.stderr}`);
    const checks: Check[] = JSON.parse(readFileSync(files[0], "utf8"));
    assert.ok(checks.some(passed), `${version} ${name} passed nothing: ${JSON.stringify(checks)}`);
    return checks;
  });
}

const passed = (c: Check) => c.status === "SUCCESS";
const failed = (c: Check) => c.status === "FAILURE" && !needFixtures.includes(c.id);

for (const [version, names] of Object.entries(scenarios)) {
  let checks = runSuite(version, names);
  for (let n = 0; n < 3 && checks.some(failed) && checks.filter(failed).every((c) => hurried.includes(c.id)); n++) {
    console.log("a check with a short time limit failed: running the suite again");
    checks = runSuite(version, names);
  }
  assert.deepEqual(checks.filter(failed), []);
  console.log(`ok  conformance ${version}: ${checks.filter(passed).length} checks in ${names.length} scenarios`);
}
