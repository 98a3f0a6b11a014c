// The worker that looks one topic up in a customer's findings. Run it with: node lookups.ts
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { generateText, jsonSchema, type LanguageModel, stepCountIs } from "ai";
import { connect, type Job } from "raftboard";
import { z } from "zod";

const USD_PER_TOKEN = 0.00001;
const Lookup = z.object({ topic: z.string() });

export const LOOKUPS = "jobs/*/lookups/*";
export const options = { input: Lookup, scope: "findings/{group}/**" };

export function modelAt(baseURL: string): LanguageModel {
  return createOpenAICompatible({ name: "provider", baseURL, apiKey: process.env.OPENAI_API_KEY })("researcher");
}

export function lookUp(model: LanguageModel, job: Job<z.infer<typeof Lookup>>): Promise<string> {
  return job.step("research", async () => {
    const answer = await generateText({
      model,
      tools: await job.board.tools({ schema: jsonSchema }),
      system: "Search the board for the topic, and sum up what you find.",
      prompt: job.input.topic,
      stopWhen: stepCountIs(2),
      abortSignal: job.signal,
      onStepFinish: ({ usage }) => job.count("usd", (usage.totalTokens ?? 0) * USD_PER_TOKEN),
    });
    return answer.text;
  });
}

if (import.meta.main) {
  const model = modelAt(process.env.OPENAI_BASE_URL ?? "https://api.openai.com/v1");
  const board = await connect();
  await board.work(LOOKUPS, (job) => lookUp(model, job), { ...options, concurrency: 32, ttlMs: 15_000 });
}
