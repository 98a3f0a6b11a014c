import { connect } from "raftboard";

const DAY_MS = 86_400_000;
const queue = process.argv[2].replace("/**", "");
const board = await connect();

const ask = async (...prompt) => (await fetch(`${process.env.MODEL}/${queue}/run/${prompt.join("+")}`)).text();

await board.work(process.argv[2], async (job) => {
  const postPart = (name, topic) => job.board.postTo(`${queue}/parts`, { topic, release: process.env.RELEASE }, { child: true, name });
  const wait = async (name, keys) => Object.values(await job.waitFor(name, keys, { timeoutMs: DAY_MS }));

  if (job.key !== `${queue}/run`) return ask(job.input.topic, job.input.release);
  const plan = await job.step("plan", ask, "plan");
  const parts = await wait("parts", [await postPart("price", "price"), await postPart("terms", "terms")]);
  const signals = [...(await wait("early", `${queue}/early`)), ...(await wait("late", `${queue}/late`))];
  const offer = await job.step("offer", ask, "offer", ...signals);
  await job.board.post(`${queue}/colour`, offer, { ask: "boss" });
  const [colour] = await wait("colour", `${queue}/colour`);
  const letter = await job.step("letter", ask, "letter", colour);
  const review = await wait("review", await postPart("review", `review-${colour}`));
  await wait("close", `${queue}/close`);
  return [plan, ...parts, offer, letter, ...review, await job.step("summary", ask, "summary", colour)].join(" ");
});
