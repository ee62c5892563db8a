// job port: listeners for the ports of a running job, until it ends.
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/job/ports.h"
#include "tools/job/stream.h"

enum { LOOK_MS = 500 };  // at the job, which may end, or start again on this machine

static void print_line(void *context, const char *line)
{
    const struct call *call = context;
    if (!call->out.json) fprintf(stderr, "mycel: %s\n", line);
}

static json_t *ask_for_host(const char *host)
{
    return json_pack("{s:s, s:s*}", "open", "nothing", "host", host);
}

static bool place_ports(const struct call *call, struct job_ports *ports, bool is_local)
{
    const bool has_all = job_ports_place(ports, is_local);
    if (call->out.json) output_json(json_pack("{s:o, s:b}", "ports", job_ports_json(ports), "is_local", is_local));
    fflush(stdout);
    return has_all;
}

static void follow_host(const struct call *call, struct job_ports *ports, const char *record, const char *host)
{
    const int socket = stream_request(record, ask_for_host(host), -1);
    if (socket < 0) return;
    json_t *answer = stream_read_answer(socket);
    close(socket);
    const bool has_moved = json_object_get(answer, "host") && field_true(answer, "is_local") != ports->was_local;
    if (has_moved) (void)place_ports(call, ports, !ports->was_local);
    json_decref(answer);
}

int command_job_port(struct call *call)
{
    static struct job_ports ports = {.say = print_line};
    const char *host = args_text(&call->args, "host", NULL);
    struct stream_job job;
    json_t *answer;
    int socket;
    ports.context = call;
    for (size_t i = 1; i < call->args.word_count; i++) {
        if (!job_ports_add(&ports, call->args.words[i], call->args.error)) continue;
        output_error(&call->out, "USAGE", "%s", call->args.error);
        return core_error_exit(CORE_ERR_USAGE);
    }
    int status = stream_find_job(call, call->args.words[0], &job);
    if (!status) status = stream_open(call, &job, ask_for_host(host), &socket, &answer);
    if (status) return status;
    close(socket);
    const bool has_all = place_ports(call, &ports, field_true(answer, "is_local"));
    json_decref(answer);
    if (!has_all) return core_error_exit(CORE_ERR_FAILED);
    if (!job_ports_listen(&ports)) return 0;
    while (!stream_job_has_ended(call, &job)) {
        if (poll(&(struct pollfd){.fd = ports.ready, .events = POLLIN}, 1, LOOK_MS) > 0)
            job_ports_accept(&ports, job.record, host);
        else
            follow_host(call, &ports, job.record, host);
    }
    output_note(&call->out, "mycel: the job has ended");
    return 0;
}
