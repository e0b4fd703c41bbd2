// Runs Python under MicroPython's port to WebAssembly, in Node, as `micropython` does.
//
//     node run.mjs PACKAGE [-X heapsize=32m] SCRIPT ARGS...
//     node run.mjs PACKAGE [-X heapsize=32m] -c CODE
//
// The interpreter has a file system of its own, in memory. It begins with the project's sources, and
// with lib/, which has what this port lacks of an ESP32's.

import crypto from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";

const ROOT = path.resolve(import.meta.dirname, "../../../..");
const SOURCES = ["firmware", "host_tools", "tests"];
const PROJECT = "/project";
const STACK_WORDS = 64 * 1024;
const MB = 2 ** 20;

// What lib/ can't do in Python. Bytes pass as hex digits, which every version can convert.
const desk = {
  exit: (status) => process.exit(status),
  random: (size) => crypto.randomBytes(size).toString("hex"),
  sleep_ms: (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  aes_cbc(encrypts, key, iv, text) {
    const [k, i] = [Buffer.from(key, "hex"), Buffer.from(iv, "hex")];
    const kind = `aes-${k.length * 8}-cbc`;
    const cipher = encrypts ? crypto.createCipheriv(kind, k, i) : crypto.createDecipheriv(kind, k, i);
    return cipher.setAutoPadding(false).update(text, "hex", "hex");
  },
};

function copy(files, from, to) {
  files.mkdirTree(to);
  for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [path.join(from, entry.name), `${to}/${entry.name}`];
    if (entry.isDirectory()) copy(files, source, target);
    else if (/\.(py|txt|toml)$/.test(entry.name)) files.writeFile(target, fs.readFileSync(source));
  }
}

// Lets MicroPython run one statement, and ends when that has ended the script.
function run(code) {
  micropython.runPython(`
try:
    ${code}
except StopIteration:
    desk.exit(0)
except SystemExit as e:
    desk.exit(e.value or 0)
except BaseException as e:
    sys.print_exception(e)
    desk.exit(1)
`);
}

const [folder, ...argv] = process.argv.slice(2);
const options = { "-X": "heapsize=1m", "-c": "execfile(sys.argv[0])" };
while (argv[0] in options) options[argv.shift()] = argv.shift();

const { loadMicroPython } = await import(pathToFileURL(path.join(folder, "micropython.mjs")));
const write = (line) => fs.writeSync(1, line + "\n"); // at once, for we may be stopped
const micropython = await loadMicroPython({
  heapsize: parseInt(options["-X"].split("=")[1]) * MB,
  pystack: STACK_WORDS,
  url: path.join(folder, "micropython.wasm"),
  stdout: write,
  stderr: write,
});
for (const name of SOURCES) copy(micropython.FS, path.join(ROOT, name), `${PROJECT}/${name}`);
copy(micropython.FS, path.join(import.meta.dirname, "lib"), "/lib");
micropython.FS.chdir(PROJECT);
micropython.registerJsModule("desk", desk);
micropython.runPython(`
import desk, sys
sys.argv[:] = ${JSON.stringify(argv)}
# Without what this port has frozen, and boards haven't
sys.path[:] = [${JSON.stringify(path.dirname(argv[0] ?? ""))}, "/lib"]
steps = iter(())
`);
run(`exec(${JSON.stringify(options["-c"])})`);
// Garbage is collected when no Python runs, and never else: so a script may leave `steps` to take.
for (;;) run("next(steps)");
