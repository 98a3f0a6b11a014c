// The @example blocks of the doc comments, as an editor finds them in the installed package.
// Each is a program that has `board` unless it connects itself. Its comments "// => TEXT" are the lines that it prints.
import assert from "node:assert/strict";
import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { test } from "node:test";
import { execute, freshBoard, startNode } from "./nodes.js";

type Example = { name: string; program: string; output: string };

const CONNECT = 'import { connect } from "raftboard";\nconst board = await connect();\n';
/** Matches an example that ends its comment, and the name of what the comment describes. */
const EXAMPLE = /@example\n```ts\n(?<code>.*?)```\n\/\n\s*(?:export (?:declare )?\w+ )?(?<name>\w+)/gs;

function examplesOf(file: string): Example[] {
  const text = readFileSync(file, "utf8").replaceAll(/^ *\* ?/gm, "");
  const examples = [...text.matchAll(EXAMPLE)].map(({ groups: { code = "", name } = {} }) => ({
    name: `${basename(file, ".d.ts")}-${name}`,
    program: code.includes("connect(") ? code : CONNECT + code,
    output: [...code.matchAll(/\/\/ => (.*\n)/g)].map(([, line]) => line).join(""),
  }));
  assert.equal(examples.length, text.split("@example").length - 1, `in ${file}, an example is not a ts block at the end of its comment`);
  return examples;
}

/** Type-checks the examples with the package's own strict options, and leaves each as examples/NAME.js. */
async function compile(examples: Example[]): Promise<void> {
  mkdirSync("examples");
  for (const { name, program } of examples) writeFileSync(`examples/${name}.ts`, program, { flag: "wx" });
  const config = { extends: "../../test/tsconfig.json", compilerOptions: { rootDir: ".", outDir: "." }, include: ["*.ts"], exclude: [] };
  writeFileSync("examples/tsconfig.json", JSON.stringify(config));
  await execute("tsc", ["-p", "examples"]).catch((error) => assert.fail(error.stdout || error));
}

test("the examples of the doc comments compile, and print what they say", { concurrency: 2, timeout: 180_000 }, async (t) => {
  const examples = globSync("node_modules/raftboard/dist/*.d.ts").flatMap(examplesOf);
  assert.ok(examples.length, "the package has lost its examples");
  const [node] = await Promise.all([startNode(), compile(examples)]);
  const run = async ({ name, output }: Example) => {
    const { env } = await freshBoard(node);
    const options = { cwd: "examples", env: { ...process.env, ...env, RAFTBOARD_TIMEOUT: "60s" }, signal: t.signal };
    assert.equal((await execute(process.execPath, [`${name}.js`], options)).stdout, output);
  };
  await Promise.all(examples.map((example) => t.test(example.name, () => run(example))));
});
