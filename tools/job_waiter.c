#include "tools/job_waiter.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/control.h"
#include "core/sign.h"
#include "tools/cli/client.h"

enum { GOES_ON = -1, SIGNAL_STATUS = 128, RETRY_S = 1, FULL_RETRY_S = 5 };

struct waiter {
    char **command;
    struct control_client peer;
    bool is_queue_full;
    char cause[512];  // as it was printed last
};

static void tell_cause(struct waiter *w, const char *cause)
{
    if (strcmp(w->cause, cause) != 0) fprintf(stderr, "mycel: waiting: %s\n", cause);
    snprintf(w->cause, sizeof w->cause, "%s", cause);
}

// The places last while the socket is open.
static int become_command(const struct waiter *w, const char *job)
{
    char places[96];
    snprintf(places, sizeof places, "%s %d", job, w->peer.fd);
    if (fcntl(w->peer.fd, F_SETFD, 0) == 0 && setenv("MYCEL_JOB_PLACES", places, 1) == 0)
        execv(w->command[0], w->command);
    fprintf(stderr, "mycel: cannot start %s again: %s\n", w->command[0], strerror(errno));
    return EXIT_FAILURE;
}

// Returns GOES_ON or an exit status.
static int take_answer(struct waiter *w, const json_t *answer)
{
    const char *state = field_text(answer, "state", ""), *error = field_text(answer, "error", "");
    if (strcmp(state, "placed") == 0) return become_command(w, field_text(answer, "job", ""));
    if (strcmp(state, "cancelled") == 0) {
        fputs("mycel: the job was cancelled\n", stderr);
        return SIGNAL_STATUS + SIGINT;
    }
    if (strcmp(error, core_error_name(CORE_ERR_USAGE)) == 0) {
        fprintf(stderr, "mycel: this machine's peer has ended the job: %s\n", field_text(answer, "message", ""));
        return EXIT_FAILURE;
    }
    w->is_queue_full = strcmp(error, core_error_name(CORE_ERR_LIMIT)) == 0;
    if (error[0]) tell_cause(w, field_text(answer, "message", error));
    if (strcmp(state, "waiting") == 0) tell_cause(w, field_text(answer, "why", ""));
    return GOES_ON;
}

// GOES_ON: the session has ended.
static int follow_session(struct waiter *w, const json_t *request)
{
    char *text = json_dumps(request, JSON_COMPACT);
    enum core_err err = text ? control_request(&w->peer, text) : CORE_ERR_NO_MEMORY;
    int status = GOES_ON;
    free(text);
    while (status == GOES_ON && (!err || err == CORE_ERR_INTERRUPTED)) {
        const char *line;
        err = control_next_line(&w->peer, -1, &line);
        json_t *answer = err ? NULL : json_loads(line, 0, NULL);
        if (answer) status = take_answer(w, answer);
        json_decref(answer);
    }
    control_close(&w->peer);
    return status;
}

static void end_by_signal(int number)
{
    _exit(SIGNAL_STATUS + number);
}

// The status is the same as while the job runs. A signal that is ignored, as under nohup, stays so.
static void handle_signals(void)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (signal(numbers[i], end_by_signal) == SIG_IGN) signal(numbers[i], SIG_IGN);
}

static int await_places(struct waiter *w, const char *home, json_t *request)
{
    while (access(home, F_OK) == 0 || errno != ENOENT) {
        const enum core_err err = control_connect(&w->peer, home);
        const int status = err ? GOES_ON : follow_session(w, request);
        if (status != GOES_ON) return status;
        if (err == CORE_ERR_NO_DAEMON) tell_cause(w, "this machine's peer doesn't run; 'mycel up --detach' starts it");
        json_object_set_new(request, "returns", json_true());
        sleep(w->is_queue_full ? FULL_RETRY_S : RETRY_S);
    }
    fprintf(stderr, "mycel: the job ends, since its peer's home %s was removed\n", home);
    return core_error_exit(CORE_ERR_NO_DAEMON);
}

int job_waiter_main(const char *home, const char *request_text, char **command)
{
    struct waiter w = {.command = command};
    if (sign_start()) return EXIT_FAILURE;
    json_t *request = json_loads(request_text, 0, NULL);
    if (!request) return core_error_exit(CORE_ERR_USAGE);
    snprintf(w.cause, sizeof w.cause, "%s", field_text(request, "cause", ""));
    handle_signals();
    const int status = await_places(&w, home, request);
    json_decref(request);
    return status;
}
