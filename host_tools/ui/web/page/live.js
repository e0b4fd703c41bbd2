// @ts-check
// The way to the server: what happens comes from there, and what is to be done goes there.

/** @typedef {(name: string, facts?: Record<string, unknown>) => void} Do */

const AGAIN_MS = 1000;
const TOAST_MS = 6000;
let fading = 0;

/** @param {string} text shown for a while */
export function toast(text) {
  const box = /** @type {HTMLElement} */ (document.getElementById("toast"));
  box.textContent = text;
  box.classList.add("shown");
  clearTimeout(fading);
  fading = setTimeout(() => box.classList.remove("shown"), TOAST_MS);
}

/** @param {(records: any[][]) => void} take @param {() => void} begin @param {() => void} end @returns {Do} */
export function connect(take, begin, end) {
  /** @type {WebSocket} */
  let socket;
  const open = () => {
    const place = new URL("live", location.href);
    place.protocol = "ws:";
    socket = new WebSocket(place);
    socket.onopen = () => {
      begin();
      document.body.classList.remove("alone");
    };
    socket.onmessage = (event) => {
      const told = JSON.parse(event.data);
      if (Array.isArray(told)) take(told);
      else if (told.error) toast(told.error);
    };
    socket.onclose = () => {
      document.body.classList.add("alone");
      end();
      setTimeout(open, AGAIN_MS);
    };
  };
  open();
  return (name, facts = {}) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify({ do: name, with: facts }));
    else toast("The view has ended: `raftctl view` starts another one.");
  };
}
