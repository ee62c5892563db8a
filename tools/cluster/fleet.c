#include "tools/cluster/fleet.h"

#include <pthread.h>

#include "node/clock.h"

enum { WORKERS = 10 };  // sshd drops connections at random while more than 10 log in, as they would at a jump host

static void *work(void *context)
{
    struct fleet *f = context;
    for (size_t i; (i = atomic_fetch_add(&f->next, 1)) < f->named.count;)
        if (!f->hosts[i].cause[0]) f->step(f, &f->hosts[i]);
    return NULL;
}

void fleet_on_all(struct fleet *f, void step(struct fleet *f, struct remote *host))
{
    pthread_t threads[WORKERS - 1];
    size_t count = 0;
    f->step = step;
    atomic_store(&f->next, 0);
    while (count + 1 < WORKERS && count + 1 < f->named.count && pthread_create(&threads[count], NULL, work, f) == 0)
        count++;
    work(f);
    while (count) pthread_join(threads[--count], NULL);
}

static void await(struct fleet *f, struct remote *host)
{
    remote_await(host, f->ids, f->end_ms);
    remote_ask_lending(host);
}

// Hosts that miss only the peers of a smaller group aren't at fault.
void fleet_await_all(struct fleet *f)
{
    struct remote *const end = f->hosts + f->named.count;
    size_t most = 0, least = SIZE_MAX;
    f->ids = json_object();
    for (const struct remote *host = f->hosts; host < end; host++)
        for (size_t i = 0; i < host->peer_count && !host->cause[0]; i++)
            if (host->peers[i].pid) json_object_set_new(f->ids, host->peers[i].id, json_true());
    const size_t wanted = json_object_size(f->ids);
    if (wanted > 1) output_note(&f->call->out, "Waiting until the %zu peers see each other.", wanted);
    f->end_ms = node_clock_ms() + f->plan.wait_ms;
    fleet_on_all(f, await);
    for (const struct remote *host = f->hosts; host < end; host++) {
        if (!host->cause[0] && host->seen > most) most = host->seen;
        if (!host->cause[0] && host->seen < least) least = host->seen;
    }
    for (struct remote *host = f->hosts; host < end; host++)
        if (host->seen < wanted && (host->seen < most || least == most))
            remote_fail(
                host,
                "its peer runs, but sees only %zu of %zu; open TCP ports %u and %u between the hosts, and check "
                "that they resolve the seeds' names (--seeds)",
                host->seen, wanted, host->peers[0].port, host->peers[0].port + 1);
    json_decref(f->ids);
}
