// Rank 0 of `cluster run` (run.h): it gathers the others, runs the command, and saves the results.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/clock.h"
#include "tools/cli/client.h"
#include "tools/cli/spawn.h"
#include "tools/cluster/run.h"
#include "tools/look/follow.h"

enum { MISSING_SHOWN = 8, MEMBERS_MS = 200 };

struct rank {
    uint8_t id[CORE_ID_SIZE];
    uint64_t heard_ms;  // 0: it hasn't asked yet
    bool alive;         // in this peer's list of members
    bool done, left;
};

struct leader {
    struct task_run *run;
    struct rank *ranks;
    char reply[RUN_TEXT_SIZE];
    uint64_t members_ms;  // next look at the members
};

// ---- the other ranks ----

static void take_request(struct leader *l, const struct mycel_message *m)
{
    char *word;
    const unsigned long number = strtoul(m->data, &word, 10);
    if (!m->request || number == 0 || number >= l->run->job.size) return;
    struct rank *rank = &l->ranks[number];
    if (rank->heard_ms && memcmp(rank->id, m->from, sizeof rank->id) != 0) return;  // the first to ask has the rank
    memcpy(rank->id, m->from, sizeof rank->id);
    rank->heard_ms = node_clock_ms();
    rank->left |= strcmp(word, " leaves") == 0;
    rank->done |= strcmp(word, " done") == 0;
    (void)mycel_reply(l->run->peer.mesh, m, l->reply, strlen(l->reply));  // it asks again
}

// Answers requests for a moment.
static void serve(struct leader *l)
{
    struct mycel_message *m;
    const int err = mycel_receive(l->run->peer.mesh, RUN_LOOK_MS, &m);
    if (err && err != MYCEL_TIMED_OUT) batch_nap(RUN_LOOK_MS);
    if (err) return;
    take_request(l, m);
    mycel_free(m);
}

// The ranks that may still have work; with `ending`, those that haven't confirmed the end.
static uint32_t ranks_open(const struct leader *l, bool ending)
{
    const uint64_t now_ms = node_clock_ms();
    uint32_t count = 0;
    for (const struct rank *k = l->ranks + 1; k < l->ranks + l->run->job.size; k++)
        count += k->heard_ms && !k->left && (ending ? k->alive : !k->done) && now_ms < k->heard_ms + RUN_LOST_MS;
    return count;
}

static void note_member(void *leader, const struct mycel_member *member)
{
    const struct leader *l = leader;
    const char *last = strrchr(member->name, '-');
    const unsigned long number = last ? strtoul(last + 1, NULL, 10) : 0;
    if (number < l->run->job.size && memcmp(l->ranks[number].id, member->id, CORE_ID_SIZE) == 0)
        l->ranks[number].alive = member->alive;
}

// False: it is too soon for another look.
static bool look_at_members(struct leader *l)
{
    if (node_clock_ms() < l->members_ms) return false;
    l->members_ms = node_clock_ms() + MEMBERS_MS;
    for (uint32_t i = 1; i < l->run->job.size; i++) l->ranks[i].alive = false;
    (void)mycel_members(l->run->peer.mesh, note_member, l);
    return true;
}

static bool sees_lasting_member(const struct task_run *r)
{
    json_t *answer = client_ask_quietly(r->call->home, "peers", NULL, CLIENT_PATIENCE_MS), *peer;
    bool seen = false;
    size_t i;
    json_array_foreach(json_object_get(answer, "peers"), i, peer)
    {
        seen |= !field_true(peer, "ephemeral") && strcmp(field_text(peer, "state", ""), "alive") == 0;
    }
    json_decref(answer);
    return seen;
}

static int report_missing(const struct leader *l, uint32_t there, bool lasting)
{
    const struct task_run *r = l->run;
    char list[MISSING_SHOWN * 8 + 8] = "";
    for (uint32_t i = 1, shown = 0; i < r->job.size && shown < MISSING_SHOWN; i++)
        if (!l->ranks[i].alive) snprintf(list + strlen(list), 9, "%s%u", shown++ ? ", " : "", i);
    if (!lasting)
        output_error(&r->call->out, "UNREACHABLE",
                     "no lasting member of the cluster answered within --wait; check that one of its seeds runs, and "
                     "that this node can reach it");
    else
        output_error(&r->call->out, "TIMED_OUT",
                     "only %u of %u peers came within --wait; missing ranks: %s%s; --peers %u begins with so many",
                     there, r->job.wanted, list, r->job.size - there > MISSING_SHOWN ? " .." : "", there);
    return core_error_exit(lasting ? CORE_ERR_TIMED_OUT : CORE_ERR_UNREACHABLE);
}

static int gather(struct leader *l)
{
    struct task_run *r = l->run;
    const uint64_t until_ms = node_clock_ms() + r->wait_ms;
    bool lasting = !r->cluster;
    int status;
    for (; !(status = run_disturbed(r)); serve(l)) {
        if (!look_at_members(l)) continue;
        uint32_t there = 1;
        for (uint32_t i = 1; i < r->job.size; i++) there += l->ranks[i].alive && !l->ranks[i].left;
        lasting = lasting || sees_lasting_member(r);
        if (lasting && there >= r->job.wanted) {
            output_note(&r->call->out, "Job %s begins with %u peer%s.", r->job.name, there, there == 1 ? "" : "s");
            break;
        }
        if (node_clock_ms() >= until_ms) return report_missing(l, there, lasting);
    }
    return status;
}

// ---- results ----

// NAME.gguf; without a name, or if that file exists, the run's first digits are added. A model with wrong
// work is saved, too, since the job's peers end with the job.
static int export_model(const struct task_run *r, const json_t *run)
{
    const char *id = field_text(run, "id", ""), *name = field_text(run, "name", "model");
    char path[HOME_PATH_SIZE + 96], said[1024];
    snprintf(path, sizeof path, "%s/%s.gguf", r->job.folder, strchr(name, '/') ? "model" : name);
    if (!field_text(run, "name", NULL) || access(path, F_OK) == 0) {
        char *ending = strrchr(path, '.');
        snprintf(ending, sizeof path - (size_t)(ending - path), "-%.8s.gguf", id);
    }
    const char *words[] = {r->call->program,     "model",  "export",      id,  "-o", path, "-q",
                           "--allow-wrong-work", "--home", r->call->home, NULL};
    struct spawn s;
    const enum core_err err = spawn_start(&s, r->call->program, (char *const *)(uintptr_t)words, "");
    snprintf(said, sizeof said, "%s", core_error_text(err));
    const int status = err ? core_error_exit(err) : spawn_wait(&s, said, sizeof said);
    if (status)
        output_error(&r->call->out, "FAILED", "the model of run %.8s can't be saved: %s", id, said);
    else
        output_note(&r->call->out, "The model of run %.8s is %s", id, path);
    if (!status && follow_print_wrong_work(stderr, "mycel: ", run)) return core_error_exit(CORE_ERR_VERIFY_FAILED);
    return status;
}

// Writes the models that the job's mesh has trained; in a lasting cluster, those of this peer's runs.
static int export_models(const struct task_run *r)
{
    json_t *self = client_ask_quietly(r->call->home, "status", NULL, CLIENT_PATIENCE_MS);
    json_t *answer = client_ask_quietly(r->call->home, "runs", NULL, CLIENT_PATIENCE_MS), *run;
    int status = 0;
    size_t i;
    json_array_foreach(json_object_get(answer, "runs"), i, run)
    {
        const bool own = strcmp(field_text(run, "creator", ""), field_text(self, "id", "")) == 0;
        const int failed = (own || !r->cluster) && field_number(run, "round", 0) > 0 ? export_model(r, run) : 0;
        if (!status) status = failed;
    }
    json_decref(answer);
    json_decref(self);
    return status;
}

// ---- the job ----

static int work(struct leader *l)
{
    struct task_run *r = l->run;
    const unsigned port = r->each ? batch_free_port() : 0;
    int status = run_command_start(r, r->peer.host, port);
    if (status) return status;
    snprintf(l->reply, sizeof l->reply, "start %s %u", r->peer.host, port);
    for (; !(status = run_disturbed(r)); serve(l)) {
        if (batch_child_runs(&r->command)) continue;
        status = r->command.status;
        if (status || !r->each || !ranks_open(l, false)) break;
    }
    run_command_end(r);
    const int saved = r->cluster && run_wait_for_copies(r) ? 0 : export_models(r);
    return batch_signal() ? 128 + batch_signal() : status ? status : saved;
}

static int lead(struct task_run *r)
{
    struct leader l = {.run = r, .ranks = calloc(r->job.size, sizeof *l.ranks), .reply = "wait"};
    if (!l.ranks || mycel_subscribe(r->peer.mesh, r->topic, 1)) {
        output_error(&r->call->out, "FAILED", "%s", l.ranks ? mycel_explain() : "out of memory");
        free(l.ranks);
        return core_error_exit(CORE_ERR_FAILED);
    }
    int status = gather(&l);
    if (!status) status = work(&l);
    snprintf(l.reply, sizeof l.reply, "end %d", status);
    r->over = true;
    for (struct rank *k = l.ranks; k < l.ranks + r->job.size; k++)
        if (k->heard_ms) k->heard_ms = node_clock_ms();  // nobody was answered while the results were saved
    for (l.members_ms = 0; batch_child_runs(&r->peer.process); serve(&l))
        if (look_at_members(&l) && !ranks_open(&l, true)) break;
    free(l.ranks);
    return status;
}

int run_first(struct task_run *r, struct cluster_file *file)
{
    const bool publishes = !r->cluster && r->job.size > 1;
    if (!r->cluster && access(r->job.folder, W_OK | X_OK) != 0) {
        output_error(&r->call->out, "IO", "cannot write to %s: %s; name a folder that all nodes share by --folder",
                     r->job.folder, strerror(errno));
        return core_error_exit(CORE_ERR_IO);
    }
    int status = r->cluster ? 0 : batch_peer_found(&r->peer, file);
    if (!status) status = batch_peer_start(&r->peer, file, publishes);
    if (!status && publishes) status = cluster_file_save(r->call, r->published, file);
    if (status) return status;
    status = lead(r);
    if (publishes) unlink(r->published);
    return status;
}
