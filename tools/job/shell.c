#include "tools/job/shell.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/job/raw_terminal.h"
#include "tools/job/session.h"

enum { SIGNALLED = 128 };

static int explain_ending(const struct call *call, struct session_result result, const char *host)
{
    if (result.ending == SESSION_EXITED) return result.status;
    if (result.ending == SESSION_BLOCKED && result.error == EPIPE) return SIGNALLED + SIGPIPE;
    if (session_name_fault(result))
        output_error(&call->out, "IO", "%s: %s", session_name_fault(result), strerror(result.error));
    else if (result.ending == SESSION_LEFT)
        output_note(&call->out, "\nmycel: you have left %s, and the job runs on", host);
    else
        output_error(&call->out, "UNREACHABLE", "the connection to %s has ended, as the job or its attempt has", host);
    return STREAM_FAILED;
}

int shell_run(struct call *call, const struct stream_job *job, json_t *request)
{
    const bool has_terminal = json_is_object(json_object_get(request, "terminal"));
    json_t *answer;
    int socket;
    int status = stream_open(call, job, request, &socket, &answer);
    if (status) return status;
    status = explain_ending(call, session_run(socket, has_terminal), field_text(answer, "host", "?"));
    json_decref(answer);
    close(socket);
    return status;
}

// JSON can't hold all bytes that a word may have.
static json_t *encode_words(char *const *words, size_t count)
{
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) {
        char *digits = malloc(2 * strlen(words[i]) + 1);
        check(digits);
        hex_encode(digits, words[i], strlen(words[i]));
        json_array_append_new(list, json_string(digits));
        free(digits);
    }
    return list;
}

// NULL: all given flags suit a running job.
static const char *find_new_jobs_flag(const struct call *call)
{
    const struct command *command = call->args.command;
    for (size_t i = 0; i < call->given; i++) {
        const char *name = call->args.set[i].flag->name;
        const bool suits = strcmp(name, "host") == 0 || strcmp(name, "tty") == 0;
        for (size_t k = 0; !suits && k < command->flag_count; k++)
            if (call->args.set[i].flag == &command->flags[k]) return name;
    }
    return NULL;
}

static int enter_job(struct call *call)
{
    const struct args *args = &call->args;
    const char *flag = find_new_jobs_flag(call);
    struct stream_job job;
    if (flag || args_nth(args, "host", 1)) {
        output_error(&call->out, "USAGE", "with a job's ID, only --tty and one --host apply, and not --%s%s",
                     flag ? flag : "host", flag && strcmp(flag, "port") == 0 ? "; 'mycel job port' adds a port" : "");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const int status = stream_find_job(call, args->words[0], &job);
    if (status) return status;
    json_t *terminal = shell_wants_terminal(args) ? raw_terminal_describe() : json_null();
    return shell_run(call, &job,
                     json_pack("{s:s, s:o, s:o, s:s*}", "open", "command", "words",
                               encode_words(args->rest, args->rest_count), "terminal", terminal, "host",
                               args_text(args, "host", NULL)));
}

int command_job_shell(struct call *call)
{
    return call->args.word_count ? enter_job(call) : command_job_run(call);
}

bool shell_wants_terminal(const struct args *args)
{
    const bool is_redirected = !isatty(STDOUT_FILENO) || !isatty(STDERR_FILENO);
    return args_has(args, "tty") || (isatty(STDIN_FILENO) && !(args->rest_count && is_redirected));
}
