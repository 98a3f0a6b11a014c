// Writes markers, which are the words that begin with zq. It prints the records that the customer's patterns do not cover.
import { connect, Permanent } from "raftboard";

const board = await connect();

async function job(job) {
  await job.step("plan", () => "zqtsstep");
  job.emit("zqtspiece");
  job.log("zqtslog");
  job.progress("zqtsprogress");
  if (job.key.endsWith("parked")) throw new Permanent("zqtsfailure");
  return "zqtsresult";
}

await board.set("notes/acme/ts", "zqtsset", { summary: "zqtssummary" });
await board.postAll(["done", "parked"].map((name) => ({ key: `claims/acme/ts/${name}`, value: "zqtsinput" })));
await board.work("claims/acme/ts/*", job, { untilEmpty: true }).catch((error) => {
  if (error.code !== "stuck") throw error;
});
console.log(`msg:${(await board.send("bob", "zqtsmessage")).message}`);
