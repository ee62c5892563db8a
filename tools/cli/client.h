// Client of a home's daemon, for the command line: sends requests as JSON objects, returns answers one by one, and
// prints errors and wait reasons in the standard form. One thread.
#ifndef TOOLS_CLI_CLIENT_H
#define TOOLS_CLI_CLIENT_H

#include <jansson.h>

#include "core/bytes.h"
#include "client/control.h"
#include "tools/cli/call.h"

enum { CLIENT_PATIENCE_MS = 10000 };  // after this time without an answer, the daemon is reported as the problem
enum { CLIENT_MEMBER_MS = 30000 };    // the same for a question that it passes on to another member

struct client {
    struct call *call;
    struct control_client control;
    char waiting[512];  // the last printed wait reason, so that it is printed only once
    bool shows_bar;     // the terminal's last line has one
};

// Functions that return an exit status have printed the error if it isn't 0.

// Prints that no daemon runs in the call's home, the reason and a remedy; returns the exit status.
int client_no_daemon(struct call *call);
// Connects to the daemon of the call's home.
int client_open(struct client *c, struct call *call);
void client_close(struct client *c);
// Sends {"verb": verb, ...fields}; takes `fields` (NULL: none).
int client_send(struct client *c, const char *verb, json_t *fields);
// The same with an open file, which the daemon then reads or writes with the caller's permissions; -1: none.
int client_send_file(struct client *c, const char *verb, json_t *fields, int file);
// Gets the next answer in `*answer`, which the caller releases. Prints and skips wait reasons, and prints errors.
// `*last` marks the final answer, whose "exit" is moved to `*status`. `patience_ms` -1: waits without a limit. Returns
// 0, or the exit status to stop with; `*answer` is then NULL.
int client_next(struct client *c, int patience_ms, json_t **answer, bool *last, int *status);
// The same, but doesn't parse a line of the exact form {"schema":1,KEY:[..]}: returns the text between the brackets in
// `*items`, valid until the next call, and `*answer` is NULL.
int client_next_items(struct client *c, int patience_ms, const char *key, struct slice *items, json_t **answer,
                      bool *last, int *status);

// Sends one request over a new connection and gets one answer, which the caller releases; NULL after an error. Returns
// the daemon's exit status.
int client_ask(struct call *call, const char *verb, json_t *fields, int patience_ms, json_t **answer);
// The same with unchanged texts, for writing them to a file. client_ask makes texts safe for a terminal (output_safe),
// except with --json.
int client_ask_verbatim(struct call *call, const char *verb, json_t *fields, int patience_ms, json_t **answer);
// Makes an answer's texts safe for a terminal, as client_ask does; for callers of client_next.
void client_make_safe(json_t *answer);
// client_ask for another home, without printing, and with safe texts; NULL after any error.
json_t *client_ask_quietly(const char *home, const char *verb, json_t *fields, int patience_ms);
// The same, but also returns the daemon's error answers, which have `error`.
json_t *client_ask_once(const char *home, const char *verb, json_t *fields, int patience_ms);

// From here on SIGINT and SIGTERM only set a flag, which ends the wait in client_next with status 130.
void client_catch_interrupts(void);
bool client_interrupted(void);
void client_forget_interrupt(void);  // clears the flag

// Fields of an answer, with a default for a missing or null one.
const char *field_text(const json_t *object, const char *key, const char *otherwise);
double field_number(const json_t *object, const char *key, double otherwise);
bool field_true(const json_t *object, const char *key);

// Formats a wait reason as one line: peer: cause; remedy. A remedy for this peer uses commands for its home (`out`, or
// NULL).
void client_describe_wait(const struct output *out, char *text, size_t size, const json_t *wait);
// Text before a wait reason, which differs for this peer itself.
const char *client_wait_lead(const json_t *wait);
// Lists the resting members of a run or round: "laptop, desk"; false: none.
bool client_list_resting(char *text, size_t size, const json_t *run);

#endif
