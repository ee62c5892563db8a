// Driver for records of runs, which anybody can check.
#include "node/driver.h"
#include "node/parts.h"
#include "llm/node/record/http_log.h"
#include "llm/node/record/verbs.h"

struct records {
    struct work_parts *parts;
    struct http_log log;  // log of the run requested last
};

// clang-format off
static void export(void *own, struct session *s) { verb_record_export(((struct records *)own)->parts, s); }
static void follow(void *own, struct session *s) { verb_record_follow(((struct records *)own)->parts, s); }
static void public(void *own, struct session *s) { verb_record_public(((struct records *)own)->parts, s); }
static void show(void *own, struct session *s) { verb_record_show(((struct records *)own)->parts, s); }

static void open(void *own, struct work_parts *p) { ((struct records *)own)->parts = p; }
static void shut(void *own) { http_log_free(&((struct records *)own)->log); }
// clang-format on

static const struct driver_verb verbs[] = {
    {"record_export", export}, {"record_follow", follow}, {"record_public", public}, {"record_show", show}, {0}};

static enum core_err file(void *own, const char *run, const char *name, struct writer *out)
{
    struct records *r = own;
    return http_log_file(&r->log, r->parts->runs, run, name, out);
}

const struct driver record_driver = {
    .verbs = verbs, .size = sizeof(struct records), .open = open, .close = shut, .file = file};
