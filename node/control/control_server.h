// The daemon's side of the control socket: client sessions, each with a request line, an optional binary stream, and
// answers, one JSON object a line (client/control.h has the protocol). Loop's thread; nothing here blocks:
// answers wait in a buffer of limited size, and a client that doesn't read is disconnected.
//
//   session   READING (the request line) -> STREAMING (binary parts, where the verb asked for them) -> ANSWERING ->
//             closed
//
// A verb receives the session. It ends it at once, or attaches a `struct session_hooks` and continues later.
//
// Sessions are in one of three pools, so that neither programs nor long commands lock the owner out. A new one is
// brief: it ends within seconds, unless session_admit moves it to another pool. While all brief sessions are in use,
// new clients wait in the listener's backlog. No client of this user is disconnected without an answer.
#ifndef NODE_CONTROL_CONTROL_SERVER_H
#define NODE_CONTROL_CONTROL_SERVER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "client/control.h"
#include "node/control/control_sockets.h"

enum {
    CONTROL_BRIEF_MAX = 64,
    CONTROL_COMMANDS_MAX = 512,
    CONTROL_PROGRAMS_MAX = 1024,
    CONTROL_SESSIONS_MAX = CONTROL_BRIEF_MAX + CONTROL_COMMANDS_MAX + CONTROL_PROGRAMS_MAX,
    // A process that may open fewer files has smaller pools, in proportion: sessions must leave descriptors for votes.
    CONTROL_DESCRIPTORS = 4096,
    CONTROL_OUTPUT_LIMIT = 16 << 20,
    SESSION_FILES_MAX = 32
};

enum session_pool { SESSION_BRIEF, SESSION_COMMANDS, SESSION_PROGRAMS, SESSION_POOLS };

struct job_scope;
struct session;
struct zmq_pollitem_t;

struct session_hooks {
    // Receives bytes of stream part `part`; `size` 0 ends that part. False: the verb has failed the session.
    bool (*stream)(struct session *s, uint32_t part, const void *data, size_t size);
    void (*tick)(struct session *s, uint64_t now_ms);  // called about 10 times a second, while answering
    bool flows;  // for long answers: `tick` is called as soon as the client has read everything sent, and not before
    // For sessions that go on as frames (node/control/app.h): takes what arrives while answering, and returns
    // how much of it is done with; the rest comes again with more. `file` takes over the open files that come along.
    size_t (*input)(struct session *s, const uint8_t *data, size_t size);
    void (*file)(struct session *s, int file);
    void (*closed)(struct session *s);  // the session has ended, by either side: frees `state`
};

// An open file that waits to be sent with byte `at` of the session's output.
struct session_file {
    size_t at;
    int file;
};

struct session {
    struct control_server *server;
    int fd;           // -1: unused
    uint64_t serial;  // distinguishes sessions that use the same entry one after the other
    enum { SESSION_READING, SESSION_STREAMING, SESSION_ANSWERING, SESSION_ENDING } phase;
    enum session_pool pool;
    const struct job_scope *scope;  // of a rank's session (job_scope.h); NULL: the owner's
    json_t *request;
    int file;              // open file sent with the request ..
    bool has_file;         // .. if there was one
    uint32_t parts, part;  // number of parts, and the present one
    uint32_t chunk_left;
    bool in_chunk;
    uint8_t *input;
    size_t input_used, input_capacity;
    char *output;
    size_t output_used, output_capacity;
    struct session_file files[SESSION_FILES_MAX];
    uint32_t file_count;
    struct session_hooks hooks;
    void *state;                   // state of the verb
    uint64_t started_ms, told_ms;  // told_ms: when the last line was sent
    // For a session of the daemon itself (session_local): receives its lines, which belong to the session.
    void (*answered)(void *context, const json_t *line);
    void (*answered_text)(void *context, int exit_status, const char *json);
    void *context;
};

struct control_server {
    int listener;  // readable while a client waits at one of `sockets`; -1: closed
    struct control_sockets sockets;
    struct session *sessions;  // CONTROL_SESSIONS_MAX, which never move ..
    uint32_t end;              // .. and from this one on none is in use
    struct {
        uint32_t count, most;
    } pools[SESSION_POOLS];
    bool few_descriptors;  // the pools are smaller than their maximum
    int spare;             // an open file that makes way for a client when there are no others; 0 or less: none
    uint64_t accept_ms;    // no client is accepted before, after a lack of open files
    uint64_t serial;
    uint64_t now_ms;
    // Called for a complete request, which belongs to the session.
    void (*handle)(void *context, struct session *s, const char *verb);
    void *context;
    // Called when a session with a scope has sent an open file other than shared memory, before that is used or closed.
    void (*got_foreign_file)(void *context, const struct job_scope *scope);  // may be NULL
    void *foreign_file_context;
};

// Listens; replaces a socket file left by a dead daemon (the caller holds the home's lock).
CORE_MUST_USE enum core_err control_server_open(struct control_server *server, const char *home,
                                                void (*handle)(void *, struct session *, const char *), void *context);
void control_server_close(struct control_server *server);

// As links_pollitems: descriptors to wait for, and processing afterwards.
size_t control_server_pollitems(struct control_server *server, struct zmq_pollitem_t *items, size_t capacity);
// `news`: one of these descriptors is ready. Else sessions only write.
void control_server_process(struct control_server *server, bool news, uint64_t now_ms);
// Calls the ticks; call it about 10 times a second while control_server_busy.
void control_server_tick(struct control_server *server, uint64_t now_ms);
bool control_server_busy(const struct control_server *server);
// true: a client is connected; call control_server_process at least every second
bool control_server_serving(const struct control_server *server);
// Before the daemon ends: writes buffered data, waiting up to `timeout_ms`.
void control_server_drain(struct control_server *server, int timeout_ms);

// Makes a connected socket a session whose request is the daemon's choice, so its other end reaches only that verb's
// `input`. Takes over both. False: there is no room for a session.
bool control_server_adopt(struct control_server *server, int fd, json_t *request);

// Makes a connected socket a session with a scope, which must live until control_server_end_scope. Takes the socket
// over. Call it only while control_server_has_room, which leaves half of the brief sessions to the owner.
void control_server_accept(struct control_server *server, int fd, const struct job_scope *scope, uint64_t now_ms);
bool control_server_has_room(const struct control_server *server);
void control_server_end_scope(struct control_server *server, const struct job_scope *scope);  // closes its sessions

// The session with this `serial`; NULL: it has ended.
struct session *control_session_find(struct control_server *server, uint64_t serial);

// A session without a client, for a part of the daemon that needs a verb's answer. `answered` receives each line in
// place of the client, the last one with "exit"; alternatively, `answered_text` receives the last one as the text
// passed to session_end_text. `request` (taken over) has the verb. The caller ticks the session until its phase
// is SESSION_ENDING, and ends it by session_local_close.
void session_local(struct session *s, struct control_server *server, json_t *request,
                   void (*answered)(void *context, const json_t *line),
                   void (*answered_text)(void *context, int exit_status, const char *json), void *context);
void session_local_tick(struct session *s, uint64_t now_ms);
void session_local_close(struct session *s);

// Moves a brief session to the pool. False: that is full. Sessions without a client take no place.
bool session_admit(struct session *s, enum session_pool pool);
// The number of sessions up to which a pool takes further jobs. It leaves room for the ranks of running jobs, which get
// no session once three quarters are in use.
uint32_t session_pool_job_limit(const struct control_server *server, enum session_pool pool);
// Takes the open file that came with the request; -1: none.
int session_take_file(struct session *s);
// Requests `parts` binary parts before the answer.
void session_expect_stream(struct session *s, uint32_t parts);
// Sends a line: {"schema":1} followed by `object`'s fields. Takes over the reference.
void session_send(struct session *s, json_t *object);
// Sends a line prepared by the caller: an object's whole text, without a newline. Not for session_local.
void session_send_text(struct session *s, const char *json, size_t size);
// Sends bytes as they are, and with their first one an open file, which it closes (-1: none). False: the program
// doesn't read, and the session ends.
bool session_send_bytes(struct session *s, struct slice bytes, int file);
// The same with "exit", and ends the session. `object` may be NULL.
void session_end(struct session *s, int exit_status, json_t *object);
// The same with a line prepared by the caller: an object's text, not empty, without "exit".
void session_end_text(struct session *s, int exit_status, const char *json);
// Ends the session with an error line; `message` has printf's format.
__attribute__((format(printf, 4, 5))) void session_fail(struct session *s, enum core_err err, const char *remedy,
                                                        const char *message, ...);
// Reports at once what the request waits for. The caller decides when 5 s are over, and reports again when cause or
// peer change.
void session_wait(struct session *s, const char *peer, const char *cause, const char *remedy);

// Fields of the request: a text (NULL: missing), a number (`fallback`: missing), a flag.
const char *session_text(const struct session *s, const char *key);
// A whole number of 32 bits: a value outside that range becomes the nearest one, which the verb's own limits then
// refuse.
uint32_t session_count(const struct session *s, const char *key, uint32_t fallback);
double session_number(const struct session *s, const char *key, double fallback);
bool session_flag(const struct session *s, const char *key);

#endif
