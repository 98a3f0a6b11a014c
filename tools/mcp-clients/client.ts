// Does one item with the official TypeScript client, for each Claude Code configuration and protocol version.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Client, StreamableHTTPClientTransport } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";

type Server =
  | { type: "stdio"; command: string; args: string[] }
  | { type: "http"; url: string; headers: Record<string, string> };

async function work(client: Client, key: string) {
  async function call(name: string, input: Record<string, unknown>, refused = false) {
    const { content, isError, structuredContent } = await client.callTool({ name, arguments: input });
    assert.ok(content[0].type === "text" && structuredContent === undefined);
    assert.equal(isError ?? false, refused, content[0].text);
    return content[0].text;
  }
  assert.match(client.getInstructions() ?? "", /bb_claim/);
  assert.match(JSON.stringify(await client.getPrompt({ name: "instructions" })), /bb_claim/);
  assert.equal((await client.listTools()).tools.length, 23);
  assert.match(await call("bb_guide", {}), /facts\/\* \(append\)/);
  await call("bb_write", { key, content: "Grüße 🌍", expected_version: 0, summary: "work" });
  const grant = await call("bb_claim", { next: "claims/*", ttl: 600 });
  assert.match(grant, /<board_view.*Grüße 🌍.*<\/board_view/s);
  await call("bb_finish", { lease: grant.match(/^lease: (\S+)/m)?.[1], action: "complete", content: "finished" });
  assert.match(await call("bb_claim", { key }, true), /^done: .*call bb_claim/s);
  assert.match(JSON.stringify(await client.readResource({ uri: `raftboard://keys/${key}` })), /finished/);
}

for (const file of process.argv.slice(2)) {
  const server: Server = JSON.parse(readFileSync(file, "utf8")).mcpServers.raftboard;
  for (const version of ["2025-11-25", "2026-07-28"]) {
    const mode = version === "2025-11-25" ? "legacy" : { pin: version };
    const client = new Client({ name: "test", version: "1" }, { versionNegotiation: { mode } });
    await client.connect(
      server.type === "stdio"
        ? new StdioClientTransport(server)
        : new StreamableHTTPClientTransport(new URL(server.url), { requestInit: { headers: server.headers } }),
    );
    assert.equal(client.getNegotiatedProtocolVersion(), version);
    await work(client, `claims/${server.type}-${version}`);
    await client.close();
    console.log(`ok  TypeScript client, ${server.type}, ${version}`);
  }
}
