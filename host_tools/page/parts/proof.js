// Proves knowledge of the password (raft_page/access.py). Plain HTTP pages have no WebCrypto.

const KEY_ROUNDS = 20000; // as in ops/page.py
const BLOCK = 64;

/** @type {number[]} */
const PRIMES = [];
for (let n = 2; PRIMES.length < 64; n++) if (PRIMES.every((prime) => n % prime)) PRIMES.push(n);
const fractionBits = (/** @type {number} */ root) => (root % 1) * 2 ** 32 | 0;
const INITIAL = PRIMES.slice(0, 8).map(Math.sqrt).map(fractionBits);
const CONSTANTS = PRIMES.map(Math.cbrt).map(fractionBits);

const rotated = (/** @type {number} */ word, /** @type {number} */ by) => word >>> by | word << 32 - by;
const utf8 = (/** @type {string} */ text) => [...new TextEncoder().encode(text)];
const hex = (/** @type {number[]} */ bytes) => bytes.map((byte) => byte.toString(16).padStart(2, "0")).join("");

/** FIPS 180-4. @param {number[]} bytes @returns {number[]} */
export function sha256(bytes) {
  const words = Array(16 * Math.ceil((bytes.length + 9) / BLOCK)).fill(0);
  bytes.concat(0x80).forEach((byte, i) => words[i >> 2] |= byte << 24 - 8 * (i % 4));
  words[words.length - 1] = 8 * bytes.length;
  let state = INITIAL;
  for (let start = 0; start < words.length; start += 16) {
    const w = words.slice(start, start + 16);
    let [a, b, c, d, e, f, g, h] = state;
    for (let i = 0; i < 64; i++) {
      if (i >= 16) {
        const x = w[i - 15], y = w[i - 2];
        w[i] = w[i - 16] + (rotated(x, 7) ^ rotated(x, 18) ^ x >>> 3)
          + w[i - 7] + (rotated(y, 17) ^ rotated(y, 19) ^ y >>> 10) | 0;
      }
      const t1 = h + (rotated(e, 6) ^ rotated(e, 11) ^ rotated(e, 25)) + (e & f ^ ~e & g) + CONSTANTS[i] + w[i];
      const t2 = (rotated(a, 2) ^ rotated(a, 13) ^ rotated(a, 22)) + (a & b ^ a & c ^ b & c);
      h = g; g = f; f = e; e = d + t1 | 0;
      d = c; c = b; b = a; a = t1 + t2 | 0;
    }
    state = [a, b, c, d, e, f, g, h].map((word, i) => word + state[i] | 0);
  }
  return Array(32).fill(0).map((_, i) => state[i >> 2] >>> 24 - 8 * (i % 4) & 255);
}

/** RFC 2104. @param {number[]} key @param {number[]} message */
export function hmac(key, message) {
  const short = key.length > BLOCK ? sha256(key) : key;
  const block = short.concat(Array(BLOCK - short.length).fill(0));
  return [0x36, 0x5c].reduce((data, pad) => sha256(block.map((byte) => byte ^ pad).concat(data)), message);
}

/** The first block of PBKDF2 (RFC 8018). @param {string} password @param {string} salt */
export function proofKey(password, salt, rounds = KEY_ROUNDS) {
  const secret = utf8(password), sum = Array(32).fill(0);
  let link = [...utf8(salt), 0, 0, 0, 1];
  for (let round = 0; round < rounds; round++) {
    link = hmac(secret, link);
    link.forEach((byte, i) => sum[i] ^= byte);
  }
  return hex(sum);
}

/** The body of a request. @param {string} key @param {string} challenge @param {string} lines */
export const signed = (key, challenge, lines) =>
  `${challenge} ${hex(hmac(utf8(key), utf8(`${challenge}\n${lines}`)))}\n${lines}`;
