// Functions of client/mycel.h about the whole connection: open, close, commands and members.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/connection.h"
#include "client/control.h"
#include "client/explain.h"
#include "client/json_field.h"
#include "client/memory.h"
#include "client/process.h"
#include "client/steps.h"

// Asks for a new command session. Errors are explained.
static int connect_command(struct mycel *m, struct control_client *c)
{
    const enum core_err err = control_connect(c, m->home);
    c->wake = m->wake;
    return err ? connection_refused(m, err) : MYCEL_OK;
}

static void release(struct mycel *m)
{
    if (m->fd >= 0) close(m->fd);
    if (m->wake >= 0) close(m->wake);
    pthread_cond_destroy(&m->news);
    pthread_mutex_destroy(&m->lock);
    free(m->input);
    free(m->output);
    free(m);
}

int mycel_open(struct mycel **out, const char *home)
{
    if (!out) return explain(MYCEL_USAGE, "mycel_open needs a place for the connection");
    *out = NULL;
    struct mycel *m = calloc(1, sizeof *m);
    if (!m) return explain(MYCEL_NO_MEMORY, "out of memory");
    pthread_mutex_init(&m->lock, NULL);
    connection_make_news(m);
    m->fd = -1;
    m->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int err = m->wake < 0 ? explain(MYCEL_IO, "cannot open a descriptor: %s", strerror(errno)) : MYCEL_OK;
    const enum core_err path = home_path(m->home, home);
    if (!err && path)
        err = explain(MYCEL_USAGE, "cannot find the peer's home: %s; name it, or set MYCEL_HOME",
                      path == CORE_ERR_NOT_FOUND ? "HOME is not set" : core_error_text(path));
    if (!err) err = connection_open(m, NULL);
    if (!err && process_add(m)) err = explain(MYCEL_NO_MEMORY, "out of memory");
    if (err) {
        release(m);
        return err;
    }
    *out = m;
    return MYCEL_OK;
}

void mycel_close(struct mycel *m)
{
    if (!m) return;
    process_remove(m);
    memory_disown(m);
    collections_free(m);
    for (struct topic *t = m->topics, *next; t; t = next) {
        next = t->next;
        free(t);
    }
    for (struct answer *a = m->pushed.first, *next; a; a = next) {
        next = a->next;
        answer_free(a);
    }
    release(m);
}

// ---- commands ----

// The last answer tells of an error?
static int result_of(const char *json)
{
    char name[64], text[600], remedy[300];
    if (!json_field_text(json, "error", name, sizeof name)) return MYCEL_OK;
    json_field_text(json, "message", text, sizeof text);
    json_field_text(json, "remedy", remedy, sizeof remedy);
    return explain(error_of_name(name), "%s%s%s", text[0] ? text : name, remedy[0] ? "; " : "", remedy);
}

static int read_answers(struct mycel *m, struct control_client *c, unsigned cancels,
                        void (*line)(void *context, const char *json), void *context)
{
    for (;;) {
        const char *json;
        long status;
        const enum core_err err = control_next_line(c, -1, &json);
        if (err == CORE_ERR_INTERRUPTED && atomic_load(&m->cancels) == cancels) continue;
        if (err == CORE_ERR_INTERRUPTED) return explain(MYCEL_CANCELLED, "the command was cancelled");
        if (err)
            return explain(err == CORE_ERR_NO_DAEMON ? MYCEL_NO_PEER : error_of_core(err),
                           "the peer of %s exited during the call; see %s/log", m->home, m->home);
        if (line) line(context, json);
        if (json_field_number(json, "exit", &status)) return result_of(json);
    }
}

int mycel_command(struct mycel *m, const char *json, int file, void (*line)(void *context, const char *json),
                  void *context)
{
    char verb[64];
    if (!m || !json || strchr(json, '\n') || !json_field_text(json, "verb", verb, sizeof verb))
        return explain(MYCEL_USAGE,
                       "invalid command: expected one line of JSON with a verb, such as {\"verb\":\"status\"}");
    struct control_client c;
    const unsigned cancels = atomic_load(&m->cancels);
    int err = connect_command(m, &c);
    if (err) return err;
    connection_sleep(m);
    const enum core_err sent = file < 0 ? control_request(&c, json) : control_request_file(&c, json, file);
    if (sent == CORE_ERR_TOO_LARGE)
        err = explain(MYCEL_LIMIT, "command too large: at most %d bytes", CONTROL_REQUEST_LIMIT);
    else if (sent)
        err = explain(error_of_core(sent), "cannot ask the peer of %s: %s", m->home, core_error_text(sent));
    else
        err = read_answers(m, &c, cancels, line, context);
    connection_awake(m);
    control_close(&c);
    return err;
}

// ---- members ----

static void copy_text(char *out, size_t size, struct slice text)
{
    const size_t length = text.size < size ? text.size : size - 1;
    memcpy(out, text.data, length);
    out[length] = 0;
}

int mycel_members(struct mycel *m, void (*each)(void *context, const struct mycel_member *member), void *context)
{
    if (!m || !each) return explain(MYCEL_USAGE, "mycel_members needs a connection and a function");
    struct client_frame ask = {.type = FRAME_PLACED_MEMBERS};
    struct frame_place place = {0};
    struct call c;
    int err = call_begin(m, &c, &ask, -1);
    while (!err) {
        struct answer *a;
        err = call_next(m, &c, NO_LIMIT_MS, &a);
        const bool last = err || (a->frame.type != FRAME_MEMBER && a->frame.type != FRAME_PLACE);
        if (!last && a->frame.type == FRAME_PLACE) place = a->frame.place;
        if (!last && a->frame.type == FRAME_MEMBER) {
            const struct frame_member *f = &a->frame.member;
            char name[FRAME_TEXT_LIMIT + 1];
            struct mycel_member member = {.name = name,
                                          .alive = f->alive,
                                          .self = f->self,
                                          .level = f->level,
                                          .round_trip_us = f->round_trip_us,
                                          .host = place.host,
                                          .site = place.site};
            memcpy(member.id, f->id.bytes, sizeof member.id);
            copy_text(name, sizeof name, f->name);
            each(context, &member);
        }
        if (!err) answer_free(a);
        if (last) break;
    }
    call_end(m, &c);
    return err;
}
