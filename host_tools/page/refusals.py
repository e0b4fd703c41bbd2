"""The replies by which a board refuses a request. They are files, so they take none of its heap."""

SENTENCES = {
    400: "Send a whole HTTP request, with four lines of UTF-8: password, action, name and value.",
    401: "The password is wrong.",
    403: "Other sites can't use this page. Open it by the address that `raftctl status` prints.",
    404: "The page is at /.",
    408: "The request is incomplete.",
    409: "The challenge has expired: try again.",
    413: "The request is too long.",
    429: "Too many wrong passwords: wait for half a minute.",
    431: "The request is too long.",
}


def http_reply(status: int) -> bytes:
    """Any origin may read it, so that the page of another board can show the reason."""
    body = SENTENCES[status] + "\n"
    head = (
        f"HTTP/1.1 {status} ",
        "Connection: close",
        "Content-Type: text/plain; charset=utf-8",
        f"Content-Length: {len(body)}",
        "Access-Control-Allow-Origin: *",
    )
    return "\r\n".join([*head, "", body]).encode()
