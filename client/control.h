// The control socket, which connects the command line with the daemon of one home.
//
// A daemon listens in two of these places, so that it stays reachable if one folder is deleted or the next shell has
// another environment. A client tries them in this order:
//
//   CONTROL_RUNTIME    $XDG_RUNTIME_DIR/mycel-HASH.sock; for the machine's own peer in /run/mycel (client/home_path.h)
//   CONTROL_TEMPORARY  /tmp/mycel-UID/HASH.sock, in a folder of mode 0700
//   CONTROL_HOME       HOME/socket, if the daemon can't use one of the first two
//   CONTROL_LOGIN      /run/user/UID/mycel-HASH.sock: the first place as in login sessions; only for clients
//
// HASH is 16 hex digits of BLAKE2b over the home's absolute path, since socket paths are limited to 108 bytes. A daemon
// listens only in its own user's folders. A client talks only to a process of its user, of root or of the home's owner.
//
// Protocol: the client writes one line, a JSON object {"verb": "...", ...}. `train` with data is followed by a
// binary stream: for each part, chunks of u32 little-endian length and bytes, ended by a chunk of length 0. The daemon
// answers with JSON objects, one a line. Each one starts with "schema": 1, and the last one has "exit" (the command
// line's exit status). A failure is {"schema":1,"exit":E,"error":NAME,"message":TEXT,"remedy":TEXT}. Closing the
// connection cancels nothing: the client only detaches from its request. docs/reference/json.md and
// node/control/README.md list each verb's fields.
//
// The client functions block and belong to one thread.
#ifndef CLIENT_CONTROL_H
#define CLIENT_CONTROL_H

#include <stdbool.h>
#include <stddef.h>

#include "core/error.h"

enum {
    CONTROL_PATH_SIZE = 108,
    CONTROL_LINE_LIMIT = 4 << 20,
    CONTROL_REQUEST_LIMIT = 2 << 20,  // such as the names of 4096 files
    CONTROL_CHUNK_LIMIT = 1 << 20
};

struct control_client {
    int fd;
    char *buffer;  // received data that wasn't returned yet
    size_t used;
    size_t capacity;
    size_t given;  // size of the line returned last, which the next call removes
    int wake;      // a descriptor that ends the wait for a line once it can be read; 0: none
};

enum control_place { CONTROL_RUNTIME, CONTROL_TEMPORARY, CONTROL_HOME, CONTROL_LOGIN, CONTROL_PLACES };

struct control_address {
    char path[CONTROL_PATH_SIZE];
    int folder;  // the open home, if its path is too long and `path` leads through /proc/self/fd; else -1
};

// Gets the socket's address in one place, for the home at `home` (absolute). `listens`: for the daemon, which creates
// the folder under /tmp. False: the place can't be used. After true, call control_address_close.
bool control_address_open(struct control_address *a, const char *home, enum control_place place, bool listens);
void control_address_close(struct control_address *a);
// Path of the socket in the first place that a daemon can use outside its home. CORE_ERR_REFUSED: there is none.
CORE_MUST_USE enum core_err control_path(char out[CONTROL_PATH_SIZE], const char *home);

// CORE_ERR_NO_DAEMON: no daemon listens there; TIMED_OUT: the daemon hasn't accepted connections for a second.
CORE_MUST_USE enum core_err control_connect(struct control_client *c, const char *home);
// Sends one request: `json` is an object's text without a newline.
CORE_MUST_USE enum core_err control_request(struct control_client *c, const char *json);
// The same with an open file, which the daemon reads: the client may have more rights than the daemon.
CORE_MUST_USE enum core_err control_request_file(struct control_client *c, const char *json, int file);
// Gets the next reply, NUL-terminated and without its newline; valid until the next call. Waits up to `timeout_ms` (-1:
// no limit). CORE_ERR_TIMED_OUT; CORE_ERR_NO_DAEMON: the daemon closed the connection; CORE_ERR_INTERRUPTED: a signal,
// or `wake`.
CORE_MUST_USE enum core_err control_next_line(struct control_client *c, int timeout_ms, const char **line);
void control_close(struct control_client *c);

#endif
