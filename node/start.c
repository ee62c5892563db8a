// Starts and stops a peer: opens all parts in order, notifies systemd and the process that detached it, runs the loop,
// and closes everything.
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "core/check.h"
#include "node/compute/hw.h"
#include "node/clock.h"
#include "node/closed_lab.h"
#include "node/daemon.h"
#include "node/net/sum_traffic.h"
#include "node/net/listener.h"
#include "node/home/log_file.h"
#include "node/look/metrics.h"
#include "node/loop.h"
#include "node/notify.h"
#include "node/net/relays.h"
#include "node/open_files.h"
#include "node/home/standings_file.h"

enum {
    OUTBOX_EFFECTS = PEER_OUTBOX_EFFECTS + PEER_OUTBOX_JOB_EFFECTS * JOBS_MAX + 1024,
    OUTBOX_BYTES = 32 << 20,
    BLOBS_MAX = 8192,
    DESCRIPTORS = 4 * CONTROL_DESCRIPTORS,  // half of them for the slots of a large host
    DESCRIPTORS_OF_STEWARD = 4 * NODE_GUESTS_MAX,
    JOIN_MS = 10000
};
enum { BRIEF_S = 5 };      // lifetime of a certificate with MYCEL_FAULT=brief
enum { HASTY_MS = 1000 };  // a day's length with MYCEL_FAULT=hasty

// ---- links ----

// Links, sessions and memory shared with peers of this host need a descriptor each: raises the limit, as far as the
// system allows.
static void allow_descriptors(rlim_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur >= wanted) return;
    limit.rlim_cur = limit.rlim_max < wanted ? limit.rlim_max : wanted;
    if (setrlimit(RLIMIT_NOFILE, &limit)) return;
}

// Is the id a member's? Two ids can have the same X25519 key, and links refuse the one that isn't.
static bool knows(void *context, const struct core_id *id)
{
    struct node *n = context;
    struct gossip_member member;
    return n->protocol.peer && gossip_member_find(peer_gossip(n->protocol.peer), id, &member);
}

static bool needs(void *context, const struct core_id *id, bool is_pressed)
{
    return node_link_is_needed(&((struct node *)context)->network, id, is_pressed);
}

// Counts a run's message.
static void sent(void *context, const struct core_hash *id, uint64_t bytes)
{
    const struct drivers *d = &((struct node *)context)->drivers;
    d->runs->sent(d->own_runs, id, bytes);
}

// 0: all. With MYCEL_FAULT=curve every message passes libzmq, where a test can read it.
static uint32_t bulk_ways(void)
{
    const char *fault = getenv("MYCEL_FAULT");
    return fault && !strcmp(fault, "curve") ? 1u << LINK_WAY_CURVE : 0;
}

// A public mesh has no relays and isn't searched for. A guest only dials, whatever its machine's settings say.
static void fit_public_mesh(struct node *n)
{
    if (!charter_is_public(&n->self.charter)) return;
    n->options.no_relay = true;
    n->options.find = NULL;
    if (!self_is_guest(&n->self)) {
        allow_descriptors(DESCRIPTORS_OF_STEWARD);
        return;
    }
    n->options.listen = "127.0.0.1:0";  // nothing listens there
    n->options.listen_kept = n->options.map_port = false;
    n->options.advertise_count = 0;
}

// Connects the parts of the network to each other.
static void wire_network(struct node *n)
{
    struct runtime *rt = &n->rt;
    struct self *self = &n->self;
    struct protocol *protocol = &n->protocol;
    struct network *network = &n->network;
    *network = (struct network){.rt = rt,
                                .self = self,
                                .protocol = protocol,
                                .blobs = &n->blobs,
                                .discovery = &n->discovery,
                                .sent = sent,
                                .ways = relays_ways,
                                .context = n};
    n->discovery = (struct discovery){.rt = rt, .self = self, .protocol = protocol, .network = network};
    n->outside =
        (struct outside){.rt = rt, .self = self, .protocol = protocol, .network = network, .discovery = &n->discovery};
    n->reachability =
        (struct reachability){.rt = rt, .self = self, .protocol = protocol, .network = network, .outside = &n->outside};
    n->members = (struct members_file){.rt = rt, .self = self, .protocol = protocol, .network = network};
    n->bulk_inbox = (struct bulk_inbox){.rt = rt, .protocol = protocol, .network = network, .blobs = &n->blobs};
    n->dialback = (struct dialback){.rt = rt, .self = self, .protocol = protocol, .network = network};
}

static enum core_err open_links(struct node *n, struct node_failure *why)
{
    struct address listen;
    const bool is_guest = self_is_guest(&n->self);
    const char *text = n->self.options->listen ? n->self.options->listen : n->self.settings.listen;
    if (settings_listen(text, "", &listen)) {
        node_failure_set(why, "give HOST:PORT, such as 0.0.0.0:6173", "invalid listen address '%s'", text);
        return CORE_ERR_USAGE;
    }
    // A port that somebody named may be the one that a router forwards: then it is refused instead.
    if (!n->self.options->listen && listener_is_usual(&listen)) n->self.port_taken = listener_move(&listen);
    struct address_list first;
    if (n->self.options->find && !notices_first(n->self.options->find, &first)) {
        node_failure_set(why, "give dht, or dht=HOST:PORT,.. with up to 8 nodes to begin with (IPv4)",
                         "invalid --find '%s'", n->self.options->find);
        return CORE_ERR_USAGE;
    }
    struct self *self = &n->self;
    wire_network(n);
    const struct address typed = listen;
    listener_literal(&listen, &self->network);
    // A fixed port, so that the owner can open it in a router.
    const uint16_t behind = listen.port && listen.port < UINT16_MAX ? (uint16_t)(listen.port + 1) : 0;
    if (!address_is_loopback(&listen)) self->bulk_port = self->settings.bulk_port ? self->settings.bulk_port : behind;
    if (charter_is_cluster(&self->charter) && behind) self->bulk_port = behind;  // where seeds are asked
    struct links_options options = {.key = &n->self.key,
                                    .charter = &n->self.charter,
                                    .revoked = &n->self.revoked,
                                    .certificate = {n->self.certificate, n->self.certificate_size},
                                    .listen = listen,
                                    .no_listener = is_guest,
                                    .host = is_guest ? (struct core_hash){0} : n->self.host,
                                    .incarnation = n->self.incarnation,
                                    .max_links = node_links_most(),
                                    .max_guests = self_is_steward(self) ? node_guests_most() : 0,
                                    .bulk_port = n->self.bulk_port,
                                    .bulk_ways = bulk_ways(),
                                    .upload = n->self.options->upload_bits / 8,
                                    .download = n->self.options->download_bits / 8,
                                    .no_relay = n->self.options->no_relay,
                                    .relay_rate = n->self.options->relay_bits / 8,
                                    .knows = knows,
                                    .needs = needs,
                                    .excludes = closed_lab_entered() ? closed_lab_excludes : NULL,
                                    .knows_context = n};
    enum core_err err = node_links_open(&n->network);
    if (!err) err = links_open(&n->network.links, &options);
    if (err) return listener_failed(why, err, text, listen.port);
    if (n->self.options->listen_kept) err = self_listen_keep(&n->self, &n->rt.home, &typed, why);
    if (err) return err;
    n->self.port = links_port(n->network.links);
    discovery_open(&n->discovery, &listen);
    return discovery_addresses(&n->discovery, why);
}

// ---- workers ----

static enum core_err open_devices(struct node *n, struct node_failure *why)
{
    n->devices.rt = &n->rt;
    n->devices.options = n->self.options;
    n->devices.demands.self = n->self.key.id;
    enum core_err err = sched_topology_open(&n->devices.topology);
    if (err) return node_fail(why, err, "cannot read the machine's topology", "check hwloc with `lstopo`");
    if (n->self.settings.ephemeral) sched_allocation_read(&n->devices.allocation, &n->devices.topology->facts);
    err = inbox_open(&n->rt.inbox);
    if (err) return node_fail(why, err, "cannot start the workers", "free some memory");
    char limit[SCHED_WHY_SIZE] = "";
    hw_keep_checks(&n->rt.home);
    err = devices_open(&n->devices, limit);
    // `lend` may have set more than the machine has now.
    while (err == CORE_ERR_USAGE && lending_fit(&n->lending, limit)) err = devices_open(&n->devices, limit);
    if (err && limit[0]) {
        node_failure_set(why, "`mycel hw` shows what this machine has", "%s", limit);
        return err;
    }
    return err ? node_fail(why, err, "cannot start the workers", "free some memory") : CORE_ERR_OK;
}

// Opens the store, and the parts that transfer its objects.
static enum core_err open_store(struct node *n, struct node_failure *why)
{
    struct work_parts *p = &n->work;
    n->transfers = (struct transfers){
        .rt = p->rt, .protocol = p->protocol, .network = p->network, .store = p->store, .files = &n->keeper.files};
    n->keeper = (struct keeper){.rt = p->rt,
                                .self = p->self,
                                .protocol = p->protocol,
                                .network = p->network,
                                .store = p->store,
                                .transfers = p->transfers};
    n->catalog = (struct catalog){
        .rt = p->rt, .transfers = &n->transfers, .store = p->store, .network = p->network, .files = &n->keeper.files};
    home_file(&n->rt.home, "store", n->store.path);
    pthread_mutex_init(&n->store.mutex, NULL);
    enum core_err err = store_open(&n->store.store, n->store.path, NULL);
    if (err) return node_fail(why, err, "cannot open the store", "free some space, or check the home's permissions");
    err = blobs_open(&n->blobs, BLOBS_MAX, n->devices.memory_bytes / 2);
    if (!err) err = outbox_open(&n->protocol.out, OUTBOX_EFFECTS, OUTBOX_BYTES);
    if (!err) err = worker_start(&n->rt.sums, "sums", &n->rt.inbox, NULL, NULL, n);
    if (!err) err = worker_start(&n->rt.io, "io", &n->rt.inbox, NULL, NULL, n);
    if (!err) err = worker_start(&n->keeper.files, "files", &n->rt.inbox, NULL, NULL, n);
    if (!err) err = worker_start(&n->rt.clients, "clients", &n->rt.inbox, NULL, NULL, n);
    return err ? node_fail(why, err, "cannot start the workers", "free some memory") : CORE_ERR_OK;
}

static void close_all(struct node *n)
{
    vote_handover_close(&n->vote_handover);
    DRIVERS_EACH(&n->drivers, stop, row->stop(own));
    devices_stop(&n->devices);
    worker_stop(&n->rt.sums);
    worker_stop(&n->rt.io);
    worker_stop(&n->keeper.files);
    worker_stop(&n->rt.clients);
    if (n->rt.inbox.fd > 0) inbox_take(&n->rt.inbox);
    if (n->rt.inbox.fd > 0) inbox_take(&n->rt.inbox);  // jobs that passed work to another worker
    control_server_drain(&n->control, 500);
    control_server_close(&n->control);
    drivers_close(&n->drivers);
    devices_close(&n->devices);
    discovery_close(&n->discovery);
    if (n->network.links) links_close(n->network.links);
    free(n->network.link);
    sum_traffic_close(&n->network.sum_traffic);
    transfers_close(&n->transfers);
    keeper_close(&n->keeper);
    dialback_close(&n->dialback);
    send_queue_close(&n->network.outbound);
    members_file_close(&n->members);
    standings_file_save(&n->rt);
    standings_close(&n->rt.standings);
    if (n->protocol.peer) peer_close(n->protocol.peer);
    catalog_close(&n->catalog);
    bulk_parts_close(&n->bulk_inbox.parts);
    blobs_close(&n->blobs);
    if (n->protocol.out.effects) outbox_close(&n->protocol.out);
    store_close(n->store.store);
    if (n->devices.topology) sched_topology_close(n->devices.topology);
    inbox_close(&n->rt.inbox);
    http_close(n->http);  // closed late, since the peer's events pass through it
    lending_close(&n->lending);
    borrowers_close(&n->borrowers);
    self_close(&n->self);
    home_close(&n->rt.home);
    drivers_free(&n->drivers);
}

// ---- ready ----

static void say_ready(struct node *n, int ready)
{
    char id[9];
    hex_encode(id, n->self.key.id.bytes, 4);
    if (n->self.fault_update || n->self.fault_cheat)
        event_emit(&n->rt.events, "node.fault", EV_TEXT("updates", "wrong on purpose, MYCEL_FAULT is set"));
    event_emit(&n->rt.events, "node.ready", EV_TEXT("name", n->self.own.name), EV_TEXT("id", id),
               EV_TEXT("mesh", n->self.charter.name), EV_U64("port", n->self.port),
               EV_U64("threads", compute_threads(&n->devices.device[DEVICE_CPU].compute)),
               EV_U64("memory_budget_bytes", n->devices.memory_bytes), EV_U64("blobs_limit_bytes", n->blobs.limit),
               EV_U64("outbox_bytes", OUTBOX_BYTES));
    notify_service("READY=1");
    if (ready >= 0 && write(ready, "R", 1) < 0) return;
}

static const char *unready(void *context)
{
    return node_unready(&((struct node *)context)->work);
}

static void write_metrics(void *context, struct metrics *m, size_t problems)
{
    metrics_of_node(m, &((struct node *)context)->work, problems);
}

static enum core_err open_page(struct node *n, struct node_failure *why)
{
    const struct http_parts parts = {.rt = &n->rt,
                                     .protocol = &n->protocol,
                                     .drivers = &n->drivers,
                                     .control = &n->control,
                                     .unready = unready,
                                     .metrics = write_metrics,
                                     .context = n};
    return http_open(&n->http, &parts, n->self.options->http_port, why);
}

static enum core_err open_all(struct node *n, const struct node_program *program, struct node_failure *why)
{
    enum core_err err = sign_start();
    if (err) return node_fail(why, err, "libsodium cannot be used", "reinstall it");
    err = self_open(&n->self, &n->rt.home, why);
    n->self.helper = !err && n->options.no_models && n->self.settings.form >= SETTINGS_FORM;
    // It keeps nothing for others. Its owner's tasks and Python's packages reach the members through its store.
    if (n->self.helper && !n->options.store_said) n->options.store = NODE_STORE_MINE;
    if (!err && lending_open(&n->lending, &n->options, &n->rt.home))
        err = node_fail(why, CORE_ERR_NO_MEMORY, "cannot start", "free some memory");
    if (!err) err = closed_lab_open(&n->self, &n->options, why);
    if (!err) own_machines_open(&n->own_machines, &n->work);
    if (!err && !chosen_network_parse(n->options.network, &n->self.network))
        err = node_fail(why, CORE_ERR_USAGE, "invalid network", CHOSEN_NETWORK_REMEDY);
    if (!err) fit_public_mesh(n);
    if (!err) err = open_links(n, why);
    n->devices.kernels = program->kernels;
    if (!err) err = open_devices(n, why);
    if (!err) err = open_store(n, why);
    if (!err && drivers_open(&n->drivers, program->drivers, &n->work))
        err = node_fail(why, CORE_ERR_NO_MEMORY, "cannot start", "free some memory");
    if (!err && n->self.options->http) err = open_page(n, why);
    if (!err) err = node_protocol_open(n, why);
    if (err) return err;
    n->rest_control =
        (struct rest_control){.rt = &n->rt, .self = &n->self, .protocol = &n->protocol, .devices = &n->devices};
    if (n->options.rest) snprintf(n->self.settings.rest, sizeof n->self.settings.rest, "%s", n->options.rest);
    rest_control_open(&n->rest_control, n->self.settings.rest, n->self.settings.paused);
    if (n->lending.nothing) rest_control_lends(&n->rest_control, false);
    DRIVERS_EACH(&n->drivers, start, row->start(own));
    n->maps = (struct maps){.rt = &n->rt,
                            .self = &n->self,
                            .protocol = &n->protocol,
                            .network = &n->network,
                            .polls = n->work.polls,
                            .devices = &n->devices,
                            .drivers = &n->drivers};
    n->doctors = (struct doctors){.parts = &n->work};
    n->pings = (struct pings){
        .rt = &n->rt, .self = &n->self, .protocol = &n->protocol, .network = &n->network, .control = &n->control};
    err = control_server_open(&n->control, n->rt.home.path, verbs_handle, &n->work);
    if (err) return node_fail(why, err, "cannot open the control socket", "set XDG_RUNTIME_DIR to a folder of yours");
    err = lending_started(&n->lending, &n->work);
    return err ? node_fail(why, err, "cannot write to the home", "free some space, or check its permissions")
               : CORE_ERR_OK;
}

static enum core_err refuse_few_files(struct node_failure *why)
{
    node_failure_set(why, "`ulimit -n 1024` before `mycel up`, or LimitNOFILE=1024 in the service",
                     "only %d open files are allowed, and a peer needs at least %d", (int)open_files_limit(),
                     OPEN_FILES_LEAST);
    return CORE_ERR_NO_FILES;
}

// The peer stops voting while its disk refuses writes.
static void disk_failed(void *context)
{
    struct node *n = context;
    if (n->protocol.peer) peer_disk_full(n->protocol.peer, n->rt.now_ms);
}

static void perform(void *context)
{
    node_perform(context);
}

static int catch_signals(void)
{
    // Before the first thread starts, so that every thread inherits the mask and only the signalfd gets the signals.
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

// Sets the faults requested by MYCEL_FAULT (node/home/self.h).
static void set_faults(struct self *self)
{
    const char *fault = getenv("MYCEL_FAULT");
    self->fault_update = fault && !strcmp(fault, "update");
    self->fault_cheat = fault && !strcmp(fault, "cheat");
    self->fault_sum = fault && !strcmp(fault, "sum");
    self->fault_parts = fault && !strcmp(fault, "parts");
    self->fault_slow = fault && !strcmp(fault, "slow");
    self->fault_residual = fault && !strcmp(fault, "residual");
    self->fault_withhold = fault && !strcmp(fault, "withhold");
    if (fault && !strncmp(fault, "step=", strlen("step=")))
        self->fault_step_ms = (uint32_t)strtoul(strchr(fault, '=') + 1, NULL, 10);
    self->fault_drowsy = fault && !strcmp(fault, "drowsy");
    self->fault_begun = fault && !strcmp(fault, "begun");
    if (fault && !strcmp(fault, "brief")) self->certificate_ttl_s = BRIEF_S;
    self->day_ms = fault && !strcmp(fault, "hasty") ? HASTY_MS : SELF_DAY_MS;
}

static enum core_err run_here(const struct node_options *o, const struct node_program *program,
                              struct node_failure *why, int ready)
{
    struct node *n = calloc(1, sizeof *n);
    if (!n) return node_fail(why, CORE_ERR_NO_MEMORY, "cannot start", "free some memory");
    set_faults(&n->self);
    n->options = *o;
    n->self.options = &n->options;
    n->rt.disk.failed = disk_failed;
    n->rt.disk.context = n;
    n->protocol = (struct protocol){.rt = &n->rt, .perform = perform, .context = n};
    n->work = (struct work_parts){.rt = &n->rt,
                                  .self = &n->self,
                                  .protocol = &n->protocol,
                                  .network = &n->network,
                                  .discovery = &n->discovery,
                                  .reachability = &n->reachability,
                                  .members = &n->members,
                                  .devices = &n->devices,
                                  .store = &n->store,
                                  .blobs = &n->blobs,
                                  .catalog = &n->catalog,
                                  .transfers = &n->transfers,
                                  .keeper = &n->keeper,
                                  .rest_control = &n->rest_control,
                                  .lending = &n->lending,
                                  .borrowers = &n->borrowers,
                                  .own_machines = &n->own_machines,
                                  .control = &n->control,
                                  .http = &n->http,
                                  .maps = &n->maps,
                                  .pings = &n->pings,
                                  .doctors = &n->doctors,
                                  .drivers = &n->drivers};
    n->rt.home.lock = n->control.listener = n->rt.inbox.fd = -1;
    n->log = (struct events_log){
        .json = o->log_json, .quiet = o->quiet, .verbose = o->verbose, .home = o->detach ? o->home : NULL};
    n->rt.loop = pthread_self();
    n->rt.events = events_log_sink(&n->log);
    n->rt.now_ms = n->self.started_ms = node_clock_ms();
    n->self.started_s = node_wall_s();
    n->trim_ms = n->self.started_ms + JOIN_MS;
    // hwloc's plugins detect graphics cards and other devices that aren't used here, and load 3 MiB of X11 and XML
    // libraries.
    setenv("HWLOC_PLUGINS_PATH", "/dev/null", 0);
    allow_descriptors(DESCRIPTORS);
    // With an arena for each thread, each would keep the memory that its thread has freed; two are enough for the
    // parallel work.
    mallopt(M_ARENA_MAX, 2);
    const int signals = catch_signals();
    enum core_err err = open_files_limit() < OPEN_FILES_LEAST ? refuse_few_files(why) : open_all(n, program, why);
    if (!err) {
        node_perform(n);
        say_ready(n, ready);
        err = node_loop(n, signals);
        if (n->rt.disk.lost)
            node_failure_set(why, "check `dmesg` and the home; when its disk is writable again, `mycel up` continues",
                             "the disk with the home %s has failed: %s", o->home, core_error_text(err));
        notify_service("STOPPING=1");
    }
    close_all(n);
    if (signals >= 0) close(signals);
    free(n);
    return err;
}

// ---- detached ----

// Only `ready` and the three standard descriptors stay open: an inherited pipe of the caller would make its reader wait
// forever.
static void become_daemon(const struct node_options *o, int ready)
{
    setsid();
    if (ready > 3) file_close_range(3, (unsigned)ready - 1);
    file_close_range((unsigned)ready + 1, ~0u);
    const int null = open("/dev/null", O_RDWR);
    for (int fd = 0; null >= 0 && fd < 3; fd++) dup2(null, fd);
    if (null > 2) close(null);
    log_file_open(o->home);  // if that fails, the output is lost
    setvbuf(stderr, NULL, _IOLBF, 0);
}

struct detach_failure {
    enum core_err err;
    struct node_failure why;
};

static enum core_err run_detached(const struct node_options *o, const struct node_program *program,
                                  struct node_failure *why)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC))
        return node_fail(why, core_error_from_errno(errno), "cannot detach", "run it without --detach");
    pid_t pid = fork();
    if (pid < 0) return node_fail(why, core_error_from_errno(errno), "cannot detach", "run it without --detach");
    if (pid == 0) {
        close(ends[0]);
        become_daemon(o, ends[1]);
        struct detach_failure f = {0};
        f.err = run_here(o, program, &f.why, ends[1]);
        ssize_t sent = f.err ? write(ends[1], &f, sizeof f) : 0;
        _exit(f.err && sent >= 0 ? core_error_exit(f.err) : 0);
    }
    close(ends[1]);
    struct detach_failure f = {0};
    size_t got = 0;
    for (;;) {
        ssize_t n = read(ends[0], (uint8_t *)&f + got, sizeof f - got);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) break;
        got += (size_t)n;
        if (got == 1 && *(uint8_t *)&f == 'R') break;
    }
    close(ends[0]);
    if (got == 1) return CORE_ERR_OK;
    waitpid(pid, NULL, 0);
    if (got == sizeof f) {
        *why = f.why;
        return f.err;
    }
    node_failure_set(why, "look at HOME/log", "the daemon ended while starting");
    return CORE_ERR_FAILED;
}

enum core_err node_run(const struct node_options *o, const struct node_program *program, struct node_failure *why)
{
    *why = (struct node_failure){0};
    return o->detach ? run_detached(o, program, why) : run_here(o, program, why, -1);
}
