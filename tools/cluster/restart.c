#include "tools/cluster/restart.h"

#include <signal.h>
#include <string.h>

#include "client/mycel.h"
#include "core/text.h"
#include "tools/cli/client.h"
#include "tools/cli/running_jobs.h"

// ---- running work ----

static void count_running(struct fleet *f, struct remote *host)
{
    if (!host->stops) return;
    host->jobs = json_object();
    atomic_fetch_add(&f->running, remote_drain(host, f->drains, host->jobs));
}

// Returns the jobs of the hosts that stop, and sets `f->running`.
static json_t *find_running(struct fleet *f, bool drains)
{
    json_t *jobs = json_object();
    f->drains = drains;
    atomic_store(&f->running, 0);
    fleet_on_all(f, count_running);
    for (struct remote *host = f->hosts; host < f->hosts + f->named.count; host++) {
        json_object_update_new(jobs, host->jobs);
        host->jobs = NULL;
    }
    return jobs;
}

void restart_finish_all_parts(struct fleet *f)
{
    char work[RUNNING_TEXT_SIZE], told[RUNNING_TEXT_SIZE] = "";
    for (size_t i = 0; i < f->named.count; i++) f->hosts[i].stops = true;
    for (;;) {
        json_t *jobs = find_running(f, f->plan.awaits_jobs);
        const char *sequel = json_object_size(jobs) ? "" : ", to begin again from the start";
        running_work_text(work, atomic_load(&f->running), jobs);
        json_decref(jobs);
        if (!work[0]) return;
        if (!f->plan.awaits_jobs) {
            output_note(&f->call->out, "Ending %s%s (--drain waits instead).", work, sequel);
            return;
        }
        if (strcmp(work, told) != 0) output_note(&f->call->out, "Waiting for %s.", work);
        memcpy(told, work, sizeof told);
    }
}

// Waits for the parts of the hosts that stop, and with --drain for their jobs. It names what it ends.
static void finish_parts(struct fleet *f, const char *hosts)
{
    const struct output *out = &f->call->out;
    char work[RUNNING_TEXT_SIZE], told[RUNNING_TEXT_SIZE] = "";
    bool has_warned = false;
    do {
        json_t *jobs = find_running(f, f->plan.drains);
        if (!f->plan.awaits_jobs && json_object_size(jobs) && !has_warned) {
            output_note(out, "Warning: the restart of %s ends %s (--drain waits instead).", hosts,
                        running_work_text(work, 0, jobs));
            has_warned = true;
        }
        running_work_text(work, atomic_load(&f->running), f->plan.awaits_jobs ? jobs : NULL);
        json_decref(jobs);
        if (!work[0]) return;
        if (!f->plan.drains)
            output_note(out, "Ending %s on %s.", work, hosts);
        else if (strcmp(work, told) != 0)
            output_note(out, "Waiting for %s on %s (--now doesn't).", work, hosts);
        memcpy(told, work, sizeof told);
    } while (f->plan.drains);
}

// ---- with the same protocol ----

// A program that fails on one host may fail on all, so the others keep theirs.
static void restart_in_turn(struct fleet *f)
{
    const char *failed = NULL;
    for (struct remote *host = f->hosts; host < f->hosts + f->named.count; host++) {
        if (host->cause[0] || !host->replaces) continue;
        if (failed) {
            remote_fail(host, "not upgraded, since that failed on %s; its peer runs as before", failed);
            continue;
        }
        host->stops = true;
        finish_parts(f, host->destination);
        host->stops = false;
        output_note(&f->call->out, "Restarting %s.", host->destination);
        remote_replace(host);
        if (host->cause[0]) failed = host->destination;
    }
}

// ---- with another protocol ----

static struct remote *find_host_of_this_protocol(const struct fleet *f)
{
    for (struct remote *host = f->hosts; host < f->hosts + f->named.count; host++)
        if (!host->cause[0] && remote_runs(host) && !remote_has_other_protocol(host)) return host;
    return NULL;
}

// Keeps the hosts together on their release if one of them can't follow. True: they have all failed.
static bool hold_back(struct fleet *f)
{
    struct remote *const end = f->hosts + f->named.count;
    const struct remote *failed = f->hosts;
    while (failed < end && !failed->cause[0]) failed++;
    if (failed == end || find_host_of_this_protocol(f)) return false;

    for (struct remote *host = f->hosts; host < end; host++)
        if (host->replaces)
            remote_fail(host, "not upgraded, since %s would be cut off; its peer runs as before", failed->destination);
    output_note(&f->call->out, "No peer was restarted. To upgrade without %s, name the other hosts.",
                failed->destination);
    return true;
}

static void stop_old_peers(struct fleet *f, struct remote *host)
{
    (void)f;
    if (host->stops) remote_halt(host);
}

static void start_new_peers(struct fleet *f, struct remote *host)
{
    (void)f;
    if (host->stops) remote_resume(host);
}

static void restart_together(struct fleet *f)
{
    char hosts[TEXT_SIZE];
    size_t count = 0;
    for (struct remote *host = f->hosts; host < f->hosts + f->named.count; host++) {
        host->stops = !host->cause[0] && host->replaces;
        count += host->stops;
    }
    text_things(hosts, (double)count, "host");
    finish_parts(f, hosts);

    signal(SIGINT, SIG_IGN);
    output_note(&f->call->out,
                "Restarting %s at once, since mycel %s can't talk to their release. Ctrl-C is ignored; if this "
                "command dies, `mycel cluster up %s` finishes it.",
                hosts, MYCEL_VERSION, f->file.charter.name);
    fleet_on_all(f, stop_old_peers);
    fleet_on_all(f, start_new_peers);
    if (f->plan.verb == REMOTE_UPGRADE) fleet_await_all(f);  // `up` waits after its further steps
}

void restart_with_new_program(struct fleet *f)
{
    bool changes_protocol = false;
    for (const struct remote *host = f->hosts; host < f->hosts + f->named.count; host++)
        changes_protocol |= !host->cause[0] && host->replaces && remote_has_other_protocol(host);

    if (!changes_protocol)
        restart_in_turn(f);
    else if (f->plan.verb != REMOTE_UPGRADE || !hold_back(f))
        restart_together(f);
}

// ---- the members that remain ----

json_t *restart_list_other_releases(struct fleet *f)
{
    struct remote *host = find_host_of_this_protocol(f);
    return host ? remote_list_other_releases(host) : json_array();
}

void restart_print_other_releases(const struct fleet *f)
{
    const struct output *out = &f->call->out;
    const json_t *member;
    size_t i;
    if (!json_array_size(f->other_releases)) return;

    output_note(out, "These members were last seen with another release, which can't talk to mycel %s:", MYCEL_VERSION);
    json_array_foreach(f->other_releases, i, member)
    {
        output_note(out, "  %s (mycel %s)", field_text(member, "name", ""), field_text(member, "version", ""));
    }
    output_note(out, "The owner of a personal peer must install mycel %s, and run `mycel down && mycel up --detach`.",
                MYCEL_VERSION);
    output_note(out, "For a host, run `mycel cluster up %s` once ssh reaches it.", f->file.charter.name);
}
