// Writes a key and works off two items with a client that is generated from a node's /openapi.json.
import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type { paths } from "./api.d.ts";

const api = createClient<paths>({ baseUrl: process.argv[2] });
const path = { board: "default" };

function accepted<T>({ data, error }: { data?: T; error?: unknown }): T {
  assert.ok(data !== undefined, JSON.stringify(error));
  return data;
}

const plan = { title: "Plan", steps: ["dig", { depth: 2 }], owner: null };
const draft = { params: { path: { ...path, key: "draft" } } };
accepted(await api.PUT("/v1/boards/{board}/keys/{key}", { ...draft, body: plan }));
assert.deepEqual(accepted(await api.GET("/v1/boards/{board}/keys/{key}", draft)).value, plan);

const items = [
  { key: "claims/a", value: { n: 3 } },
  { key: "claims/b", value: [4], needs: ["claims/a"] },
];
accepted(await api.POST("/v1/boards/{board}/items", { params: { path }, body: { items } }));
for (;;) {
  const { data: grant, error } = await api.POST("/v1/boards/{board}/claims", { params: { path }, body: { next: "claims/*" } });
  if (!grant?.lease) {
    assert.equal(error?.outcome, "timeout", JSON.stringify(error));
    break;
  }
  const params = { path: { ...path, lease: grant.lease } };
  accepted(await api.POST("/v1/boards/{board}/claims/{lease}/complete", { params, body: { result: { echo: grant.input } } }));
}
const { results } = accepted(await api.GET("/v1/boards/{board}/results", { params: { path, query: { pattern: "claims/*" } } }));
assert.deepEqual(
  results.map((row) => row.result),
  items.map((item) => ({ echo: item.value })),
);
console.log("the generated TypeScript client wrote a key and finished two items");
