// Fails when the script that the first page loads has grown too large.
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";

const LIMIT = 100 * 1024;
const folder = new URL("../dist/", import.meta.url);
const scripts = readFileSync(new URL("index.html", folder), "utf8").match(/assets\/[^"]+\.js/g);
const bytes = scripts.reduce((sum, name) => sum + gzipSync(readFileSync(new URL(name, folder))).length, 0);
console.log(`script of the first page: ${(bytes / 1024).toFixed(1)} KB compressed, at most ${LIMIT / 1024}`);
if (bytes > LIMIT) process.exit(1);
