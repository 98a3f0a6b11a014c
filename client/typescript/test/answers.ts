// Real answers of the model libraries, from a scripted model. No request leaves the process.
import Anthropic from "@anthropic-ai/sdk";
import { FakeListChatModel } from "@langchain/core/utils/testing";
import { generateObject, generateText, simulateReadableStream, stepCountIs, streamText, tool } from "ai";
import OpenAI from "openai";
import { z } from "zod";
import { model, usage } from "./model.js";

const finishReason = { unified: "stop", raw: "" } as const;
const prompt = "What causes the tides?";
const messages = [{ role: "user" as const, content: prompt }];

function saying(...parts: string[]): typeof model {
  return {
    ...model,
    doGenerate: async () => ({ content: parts.map((text) => ({ type: "text", text })), finishReason, usage, warnings: [] }),
    doStream: async () => ({
      stream: simulateReadableStream({
        chunks: [
          { type: "text-start", id: "1" },
          ...parts.map((delta) => ({ type: "text-delta" as const, id: "1", delta })),
          { type: "text-end", id: "1" },
          { type: "finish", finishReason, usage },
        ],
      }),
    }),
  };
}

function answering(body: object) {
  const headers = { "x-request-id": "req_1", "request-id": "req_1" };
  return { apiKey: "sk-scripted", baseURL: "http://model.invalid", fetch: async () => Response.json(body, { headers }) };
}

export const vercelText = (...parts: string[]) => generateText({ model: saying(...parts), prompt });
export const vercelStream = () => streamText({ model: saying("the ", "moon"), prompt });
export const vercelObject = () =>
  generateObject({ model: saying('{"cause":"the moon"}'), prompt, schema: z.object({ cause: z.string() }) });
export const langChain = new FakeListChatModel({ responses: ["the moon"] });

export function vercelWithTool(execute: () => Promise<string>) {
  const tools = { bb_append: tool({ inputSchema: z.object({ content: z.string() }), execute }) };
  return generateText({ model, prompt, tools, stopWhen: stepCountIs(2) });
}

export function openAiChat() {
  const client = new OpenAI(answering({ choices: [{ message: { role: "assistant", content: "the moon" } }] }));
  return client.chat.completions.create({ model: "script", messages });
}

export function openAiResponse() {
  const output = [{ type: "message", content: [{ type: "output_text", text: "the moon" }] }];
  return new OpenAI(answering({ object: "response", output })).responses.parse({ model: "script", input: prompt });
}

export function anthropicMessage() {
  const client = new Anthropic(answering({ content: [{ type: "text", text: "the moon" }] }));
  return client.messages.create({ model: "script", max_tokens: 9, messages });
}
