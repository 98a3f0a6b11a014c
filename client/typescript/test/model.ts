// A scripted model for the page's example. It calls one tool, and then repeats what the tool has said.
import type { LanguageModel } from "ai";

export const usage = {
  inputTokens: { total: 7, noCache: 7, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 3, text: 3, reasoning: 0 },
};

export const model: Extract<LanguageModel, { specificationVersion: "v3" }> = {
  specificationVersion: "v3",
  provider: "script",
  modelId: "script",
  supportedUrls: {},
  doStream: () => Promise.reject(new Error("the script does not stream")),
  async doGenerate({ prompt, tools }) {
    const last = prompt.at(-1);
    if (last?.role === "tool") {
      return {
        content: [{ type: "text", text: JSON.stringify(last.content) }],
        finishReason: { unified: "stop", raw: "" },
        usage,
        warnings: [],
      };
    }
    if (!tools?.some((tool) => tool.type === "function" && tool.inputSchema.properties?.content))
      throw new Error("the schemas are missing");
    const input = JSON.stringify({ key: "facts/tides", content: "the moon", summary: "the cause of tides" });
    const call = { type: "tool-call", toolCallId: "1", toolName: "bb_append", input } as const;
    return { content: [call], finishReason: { unified: "tool-calls", raw: "" }, usage, warnings: [] };
  },
};
