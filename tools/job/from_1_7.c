#include "tools/job/from_1_7.h"

#include <fcntl.h>
#include <stdlib.h>

#include "tools/job/supervisor.h"

#define PREFIX "MYCEL_JOB_"

enum { PYTHON_AT = 4, COMMAND_AT = 6 };

static const char *python;  // NULL: the job is today's

bool job_from_1_7_rewrite(int *argc, char ***argv)
{
    static char job[] = "job", run[] = "run";
    char **words = *argv;
    if (*argc <= COMMAND_AT + 1 || strcmp(words[COMMAND_AT], "command") != 0 || !getenv(PREFIX "HISTORY")) return false;
    python = words[PYTHON_AT];
    words[COMMAND_AT - 1] = words[0];
    words[COMMAND_AT] = job;
    words[COMMAND_AT + 1] = run;
    *argv += COMMAND_AT - 1;
    *argc -= COMMAND_AT - 1;
    return true;
}

bool job_is_from_1_7(void)
{
    return python;
}

static const char *read_variable(const char *name)
{
    const char *value = getenv(name);
    return value ? value : "";
}

// Returns -1 if the text names none.
static int take_descriptor(const char *text)
{
    const int fd = text[0] ? (int)strtol(text, NULL, 10) : -1;
    return fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? fd : -1;
}

static void take_history(struct supervisor *s)
{
    struct job *j = s->first;
    json_t *history = json_loads(read_variable(PREFIX "HISTORY"), 0, NULL),
           *fields = json_object_get(history, "fields");
    const char *peak = strchr(read_variable(PREFIX "PEAK"), ' ');
    snprintf(j->run_id, sizeof j->run_id, "%s", field_text(fields, "run_id", j->run_id));
    j->created_ms = (uint64_t)(1000 * field_number(fields, "created", (double)j->created_ms / 1000));
    j->findings = json_pack("{s:b, s:i}", "has_waited", true, "peak", peak ? (int)strtol(peak, NULL, 10) : 0);
    json_object_update(j->findings, fields);
    json_object_update(j->findings, history);
    j->earlier_restarts = (uint32_t)field_number(fields, "restarts", 0);
    json_decref(history);
}

void job_from_1_7_adopt(struct supervisor *s)
{
    static const char *const variables[] = {PREFIX "NOTES",  PREFIX "ID",   PREFIX "NUMBER",       PREFIX "HISTORY",
                                            PREFIX "PLACES", PREFIX "PEAK", PREFIX "FINGERPRINTS", PREFIX "MOUNTS"};
    struct submission *own = &s->submission;
    struct places *places = &s->first->places;
    const char *id = read_variable(PREFIX "ID"), *held = read_variable(PREFIX "PLACES"), *socket = strchr(held, ' ');
    snprintf(own->interpreter.python, sizeof own->interpreter.python, "%s", python);
    own->outer.fd = take_descriptor(read_variable(PREFIX "NOTES"));
    json_object_update_new(own->order, json_pack("{s:s, s:I, s:b}", "id", id, "job_number",
                                                 (json_int_t)strtoll(read_variable(PREFIX "NUMBER"), NULL, 10),
                                                 "has_record", id[0] && job_record_is_live(own->home, id)));
    if (socket) {
        snprintf(places->attempt, sizeof places->attempt, "%.*s", (int)(socket - held), held);
        places->session.fd = take_descriptor(socket + 1);
    }
    take_history(s);
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) unsetenv(variables[i]);
}
