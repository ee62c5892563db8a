#include "tools/cluster/run.h"

#include <dirent.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/bytes.h"
#include "mesh/identity/identity.h"
#include "node/clock.h"
#include "tools/cli/client.h"
#include "tools/cluster/verbs.h"

enum {
    HASTY_LOST_MS = 1000,  // with MYCEL_FAULT=hasty
    ASK_MS = 100,          // between two requests, and ..
    ASK_EACH_MS = 5,       // .. so much more for each rank
    REPLY_MS = 2000,
    COMMAND_END_MS = 10000,
    RUN_AGAIN = -1,  // in place of an exit status: the published file was replaced
};

// ---- all ranks ----

int run_disturbed(struct task_run *r)
{
    const bool runs = batch_child_runs(&r->peer.process);
    return batch_signal() ? 128 + batch_signal() : runs ? 0 : batch_peer_lost(&r->peer);
}

static void set_number(const char *name, unsigned number, bool replace)
{
    char text[16];
    snprintf(text, sizeof text, "%u", number);
    setenv(name, text, replace);
}

int run_command_start(struct task_run *r, const char *host, unsigned port)
{
    if (r->each) {  // as torchrun sets them
        set_number("RANK", r->job.rank, true);
        set_number("WORLD_SIZE", r->job.size, true);
        set_number("LOCAL_RANK", r->job.local_rank, true);
        set_number("LOCAL_WORLD_SIZE", r->job.local_size ? r->job.local_size : r->job.local_rank + 1,
                   r->job.local_size);
        set_number("MASTER_PORT", port, false);
        setenv("MASTER_ADDR", host, false);
    }
    return batch_child_start(r->call, &r->command, r->call->args.rest, -1);
}

void run_command_end(struct task_run *r)
{
    batch_child_end(&r->command, batch_signal() ? batch_signal() : SIGTERM, COMMAND_END_MS);
}

bool run_wait_for_copies(struct task_run *r)
{
    const uint64_t until_ms = node_clock_ms() + r->wait_ms;
    for (;;) {
        json_t *status = client_ask_quietly(r->call->home, "status", NULL, CLIENT_PATIENCE_MS);
        const double at_risk = field_number(status, "objects_at_risk", 0);
        const bool coming = field_number(status, "objects_to_copy", 0) > 0;
        json_decref(status);
        if (at_risk == 0 || batch_signal()) return at_risk == 0;
        if (!coming || node_clock_ms() >= until_ms) {
            output_note(&r->call->out, "%.0f object%s of rank %u will be lost: no lasting member %s.", at_risk,
                        at_risk == 1 ? "" : "s", r->job.rank,
                        coming ? "has made a copy within --wait"
                               : "is there that has space, and runs with --store all");
            return false;
        }
        batch_nap(RUN_LOOK_MS);
    }
}

// ---- ranks but the first ----

struct follower {
    uint8_t first[CORE_ID_SIZE];                           // the peer of rank 0
    enum { FIRST_ABSENT, FIRST_ALIVE, FIRST_LEFT } state;  // as last seen
    bool met, started;                                     // rank 0 has answered; this rank has begun its command
    uint64_t heard_ms;
    char host[ADDRESS_TEXT_MAX];  // where this peer's direct link to rank 0 ends; "": it has none, or one on loopback
};

// Rank 0 can't know which of its addresses another node reaches: each node may have the same one on its docker0.
static void note_link(struct follower *f, const json_t *peer)
{
    static const char mapped[] = "::ffff:";
    const json_t *link = json_object_get(peer, "link");
    const char *text = field_text(link, "address", "");
    struct address a = {0};
    if (strcmp(field_text(peer, "path", ""), "direct") != 0) return;
    if (strncmp(text, mapped, sizeof mapped - 1) == 0) text += sizeof mapped - 1;
    // An accepted link's address has neither a port nor brackets.
    if (address_parse(text, &a)) snprintf(a.host, sizeof a.host, "%s", text);
    if (address_is_literal(&a) && !address_is_loopback(&a)) snprintf(f->host, sizeof f->host, "%s", a.host);
}

// Until rank 0 has answered, a dead peer with its name may be that of an earlier job.
static void look_for_first(const struct task_run *r, struct follower *f)
{
    json_t *answer = client_ask_quietly(r->call->home, "peers", NULL, CLIENT_PATIENCE_MS), *peer;
    char end[BATCH_NAME_MAX + 8];
    const size_t length = (size_t)snprintf(end, sizeof end, "-%s-0", r->job.name);
    size_t i;
    f->state = FIRST_ABSENT;
    json_array_foreach(json_object_get(answer, "peers"), i, peer)
    {
        const char *name = field_text(peer, "name", ""), *state = field_text(peer, "state", "");
        uint8_t id[CORE_ID_SIZE];
        if (strlen(name) < length || strcmp(name + strlen(name) - length, end) != 0 ||
            !hex_decode(id, sizeof id, field_text(peer, "id", "")) || (f->met && memcmp(id, f->first, sizeof id)))
            continue;
        if (f->met && strcmp(state, "left") == 0) f->state = FIRST_LEFT;
        if (strcmp(state, "alive") != 0) continue;
        f->state = FIRST_ALIVE;
        memcpy(f->first, id, sizeof id);
        note_link(f, peer);
    }
    json_decref(answer);
}

static bool ask_first(const struct task_run *r, const struct follower *f, const char *word, char reply[RUN_TEXT_SIZE])
{
    char text[32];
    struct mycel_message *answer;
    const int size = snprintf(text, sizeof text, "%u %s", r->job.rank, word);
    if (f->state != FIRST_ALIVE ||
        mycel_request(r->peer.mesh, f->first, r->topic, text, (size_t)size, REPLY_MS, &answer))
        return false;
    snprintf(reply, RUN_TEXT_SIZE, "%s", (const char *)answer->data);
    mycel_free(answer);
    return true;
}

// A killed job of the same name may have left its file, which this job's rank 0 replaces.
static bool is_replaced(const struct task_run *r, const struct stat *taken)
{
    struct stat now;
    return !r->cluster && stat(r->published, &now) == 0 && now.st_ino != taken->st_ino;
}

// Rank 0 hasn't answered. Returns the exit status; 0: this rank waits on.
static int miss_first(struct task_run *r, struct follower *f, const struct stat *taken)
{
    const uint64_t now_ms = node_clock_ms();
    look_for_first(r, f);
    if (f->met && f->state == FIRST_ALIVE) f->heard_ms = now_ms;  // it is busy with the results
    if (!f->met && is_replaced(r, taken)) return RUN_AGAIN;
    if (batch_signal() || (f->state != FIRST_LEFT && now_ms < f->heard_ms + (f->met ? r->lost_ms : r->wait_ms)))
        return 0;
    if (f->met)
        output_error(&r->call->out, "UNREACHABLE", "rank 0 %s, so rank %u ends",
                     f->state == FIRST_LEFT ? "has left" : "has been dead for a minute", r->job.rank);
    else
        output_error(&r->call->out, "UNREACHABLE",
                     "rank %u didn't reach rank 0 within --wait; check that it runs, and that %s can be reached",
                     r->job.rank, r->cluster ? "the cluster's seeds" : "its TCP ports");
    r->over = true;
    if (!r->cluster && f->met) unlink(r->published);
    return core_error_exit(CORE_ERR_UNREACHABLE);
}

static int follow(struct task_run *r, const struct stat *taken)
{
    struct follower f = {.state = FIRST_ABSENT, .heard_ms = node_clock_ms()};
    char reply[RUN_TEXT_SIZE];
    int status = 0;
    while (!status && !r->over && !(status = run_disturbed(r))) {
        const bool done = f.started && !batch_child_runs(&r->command);
        const char *port;
        if (done && (status = r->command.status)) break;
        if (!ask_first(r, &f, done ? "done" : "works", reply)) {
            status = miss_first(r, &f, taken);
        } else {
            f.met = true;
            f.heard_ms = node_clock_ms();
            r->over = strncmp(reply, "end ", 4) == 0;
            if (r->over) status = (uint8_t)strtoul(reply + 4, NULL, 10);
            if (r->each && !f.started && !strncmp(reply, "start ", 6) && (port = strchr(reply + 6, ' '))) {
                reply[port - reply] = '\0';
                look_for_first(r, &f);  // the request may have opened the link
                status = run_command_start(r, f.host[0] ? f.host : reply + 6, (uint16_t)strtoul(port + 1, NULL, 10));
                f.started = true;
            }
        }
        if (!status && !r->over) batch_nap(ASK_MS + ASK_EACH_MS * r->job.size);
    }
    if (f.met) (void)ask_first(r, &f, "leaves", reply);
    return status;
}

// NFS remembers that a file is missing, until its folder is read again.
static int wait_for_file(struct task_run *r, struct cluster_file *file, struct stat *taken)
{
    const uint64_t until_ms = node_clock_ms() + r->wait_ms;
    while (stat(r->published, taken) != 0) {
        DIR *folder = opendir(r->job.folder);
        if (folder) closedir(folder);
        if (batch_signal()) return 128 + batch_signal();
        if (node_clock_ms() >= until_ms) {
            output_error(&r->call->out, "TIMED_OUT",
                         "rank 0 didn't write %s within --wait; all nodes must share that folder: name one by --folder",
                         r->published);
            return core_error_exit(CORE_ERR_TIMED_OUT);
        }
        batch_nap(2 * RUN_LOOK_MS);
    }
    return cluster_file_load(r->call, r->published, file);
}

static int run_other(struct task_run *r, struct cluster_file *file)
{
    struct stat taken = {0};
    int status = r->cluster ? 0 : wait_for_file(r, file, &taken);
    if (!status) status = batch_peer_start(&r->peer, file, false);
    if (status) return status;
    status = follow(r, &taken);
    run_command_end(r);
    if (r->cluster) (void)run_wait_for_copies(r);
    return status;
}

// ---- the command ----

int command_cluster_run(struct call *call)
{
    static struct cluster_file file;
    const char *fault = getenv("MYCEL_FAULT"), *named = getenv("MYCEL_CLUSTER");
    struct task_run r = {.call = call,
                         .cluster = args_text(&call->args, "cluster", named && *named ? named : NULL),
                         .wait_ms = 1000 * args_seconds(&call->args, "wait", DEFAULT_JOB_WAIT_MINUTES * 60),
                         .lost_ms = fault && strcmp(fault, "hasty") == 0 ? HASTY_LOST_MS : RUN_LOST_MS,
                         .each = args_has(&call->args, "each")};
    int status = batch_read(call, &r.job);
    if (!status && sign_start()) status = core_error_exit(CORE_ERR_FAILED);
    if (!status && r.cluster) status = cluster_file_load(call, r.cluster, &file);
    if (status) return status;
    snprintf(r.published, sizeof r.published, "%s/.mycel-%s.cluster", r.job.folder, r.job.name);
    snprintf(r.topic, sizeof r.topic, "cluster-run/%s", r.job.name);
    batch_catch_signals();
    do {
        status = batch_peer_open(&r.peer, call, &r.job);
        if (!status) (void)mkdir(call->home, 0700);  // the next step reports a failure
        if (!status) status = cluster_file_hide(call, r.cluster ? r.cluster : r.published);
        // The members of a lasting cluster are other people.
        if (!status && !r.cluster) batch_peer_show(&r.peer, r.job.folder);
        if (!status) status = r.job.rank ? run_other(&r, &file) : run_first(&r, &file);
        // In a mesh that ends with the job, nobody is left to take anything over.
        batch_peer_close(&r.peer, r.over && !r.cluster ? SIGINT : SIGTERM);
    } while (status == RUN_AGAIN);
    identity_forget(&file.key, sizeof file.key);
    return status;
}
