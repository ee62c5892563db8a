// init, up, join: create a home and run its peer in this process. leave and down send requests to it.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/defaults.h"
#include "mesh/identity/public_link.h"
#include "node/home/lock.h"
#include "node/machine.h"
#include "node/node.h"
#include "tools/cli/client.h"
#include "tools/cli/conf.h"
#include "tools/cli/input.h"
#include "tools/cli/running_jobs.h"
#include "tools/cli/verbs.h"
#include "tools/cluster/enrol.h"
#include "tools/application.h"
#include "tools/lend.h"
#include "tools/login.h"
#include "tools/peer_wait.h"
#include "tools/public_mesh.h"
#include "tools/rename.h"
#include "tools/running_flags.h"
#include "tools/service.h"

enum { TOKEN_MAX = 16384, LEAVE_PATIENCE_MS = 120000, SILENT_MS = 3000, END_PATIENCE_MS = 60000, AGAIN_MS = 50 };

static int failed(struct call *call, enum core_err err, const struct node_failure *why)
{
    bool explained = why->what[0] != '\0';
    output_error(&call->out, core_error_name(err), "%s%s%s", explained ? why->what : core_error_text(err),
                 why->remedy[0] ? "; " : "", why->remedy);
    if (err == CORE_ERR_USAGE && call->args.from_conf && !call->out.json)
        output_note(&call->out, "'mycel conf' shows which values came from a file or the environment.");
    return core_error_exit(err);
}

static void say_port(const struct call *call, double taken, double port)
{
    if (taken > 0)
        output_note(&call->out, "Port %.0f is in use by another program, so this peer takes port %.0f.", taken, port);
}

// Flags from the command line are stored in the home; settings in a file apply while they are there.
static bool was_typed(const struct call *call, const char *flag)
{
    for (size_t i = 0; i < call->given; i++)
        if (strcmp(call->args.set[i].flag->name, flag) == 0) return true;
    return false;
}

int command_init(struct call *call)
{
    const struct args *args = &call->args;
    struct node_init_options options = {
        .home = call->home,
        .mesh_name = args->words[0],
        .peer_name = args_text(args, "name", NULL),
        .listen = args_text(args, "listen", NULL),
        .byzantine = strcmp(args_text(args, "fault-model", "trusted"), "byzantine") == 0,
        .if_needed = args_has(args, "if-needed"),
        .no_heirs = args_has(args, "no-heirs"),
    };
    struct node_created created;
    struct node_failure why = {0};
    enum core_err err = machine_as_owner(call->home, false);
    if (!err && (args_has(args, "public") || args_has(args, "with") || was_typed(call, "advertise"))) {
        err = public_mesh_init(call, &options, &why);
        return err ? failed(call, err, &why) : 0;
    }
    if (!err) err = node_init(&options, &created, &why);
    if (err) return failed(call, err, &why);
    say_port(call, created.port_taken, created.port);
    char mesh[CORE_ID_HEX], id[CORE_ID_HEX];
    hex_encode(mesh, created.mesh.bytes, sizeof created.mesh.bytes);
    hex_encode(id, created.id.bytes, sizeof created.id.bytes);
    if (call->out.json) {
        output_json(json_pack("{s:s,s:s,s:s,s:o,s:b}", "mesh", mesh, "name", args->words[0], "id", id, "home",
                              output_text(call->home), "changed", !created.before));
        return 0;
    }
    printf("mesh  %s  %s\npeer  %s\nhome  %s\n", mesh, args->words[0], id, call->home);
    if (created.before) {
        output_note(&call->out, "The mesh exists already.");
        return 0;
    }
    if (options.byzantine)
        output_note(
            &call->out,
            "Among 4 members that train together, 1 may lie or be offline; among 7, 2; among fewer than 4, none.");
    output_note(
        &call->out,
        options.no_heirs
            ? "Only this peer can invite others: back up its home on another machine."
            : "If this machine is away for 14 days, the first three members that it admitted can invite others: 'mycel "
              "council heirs'.");
    output_note(&call->out, "\nNext:\n  %s up --detach    run this peer\n  %s invite         let another in",
                call->mycel, call->mycel);
    return 0;
}

static enum node_store store_mode(const char *text)
{
    return strcmp(text, "none") == 0 ? NODE_STORE_NONE : strcmp(text, "mine") == 0 ? NODE_STORE_MINE : NODE_STORE_ALL;
}

static enum node_origin origin_of_flag(const void *context, const char *flag)
{
    const struct call *call = context;
    char name[64];
    const char *variable = getenv(conf_variable(name, &(struct flag){.name = flag}));
    if (was_typed(call, flag) || (variable && *variable)) return NODE_ORIGIN_FLAG;
    return args_has(&call->args, flag) ? NODE_ORIGIN_FILE : NODE_ORIGIN_DEFAULT;
}

// Its words, as one text, which lives as long as the program.
static const char *rest_words(const struct args *args)
{
    static char text[512];
    const char *word;
    size_t size = 0;
    for (size_t i = 0; (word = args_nth(args, "rest", i)) != NULL && size < sizeof text; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", i ? " " : "", word);
    return text[0] ? text : NULL;
}

static void run_options(struct node_options *options, struct call *call)
{
    const struct args *args = &call->args;
    uint64_t cpus = args_number(args, "cpus", 0);
    *options = (struct node_options){
        .home = call->home,
        .listen = args_text(args, "listen", NULL),
        .listen_kept = was_typed(call, "listen"),
        .network = args_text(args, "network", NULL),
        .site = args_text(args, "site", NULL),
        .rest = rest_words(args),
        .rest_kept = was_typed(call, "rest"),
        .ephemeral = args_has(args, "ephemeral"),
        .no_lan = args_has(args, "no-lan"),
        .shows_load = strstr(args_text(args, "show", ""), "load"),
        .shows_logs = strstr(args_text(args, "show", ""), "logs"),
        .map_port = args_has(args, "map-port"),
        .find = args_text(args, "find", NULL),
        .upload_bits = args_rate(args, "upload", 0),
        .download_bits = args_rate(args, "download", 0),
        .no_relay = strcmp(args_text(args, "relay", ""), "none") == 0,
        .relay_bits = args_rate(args, "relay", 0),
        .cpus = cpus > UINT32_MAX ? UINT32_MAX : (uint32_t)cpus,
        .memory_bytes = args_size(args, "memory", 0),
        .gpus = args_text(args, "gpus", NULL),
        .share_percent = (uint32_t)args_share(args, "share", 0),
        .disk_bytes = args_size(args, "disk", 0),
        .store = store_mode(args_text(args, "store", "all")),
        .store_said = args_has(args, "store"),
        .no_models = strcmp(args_text(args, "lend", "models"), "none") == 0,
        .http = args_has(args, "http"),
        .http_port = (uint16_t)args_number(args, "http", 0),
        .flags = running_flags_text(call),
        .origin = origin_of_flag,
        .origin_context = call,
        .log_json = strcmp(args_text(args, "log-format", "text"), "json") == 0,
        .from_conf = args->from_conf,
        .verbose = call->out.verbose,
        .detach = args_has(args, "detach") || args_has(args, "at-login"),
    };
    options->quiet = call->out.quiet && !options->detach;  // -q concerns what the command prints, not HOME/log
    lend_options(options, args);
    const char *address;
    while (options->advertise_count < NODE_ADVERTISE_MAX &&
           (address = args_nth(args, "advertise", options->advertise_count)) != NULL)
        options->advertise[options->advertise_count++] = address;
}

// Also tells where it listens instead of at its own port.
static bool may_invite(const struct call *call)
{
    json_t *status = call->out.quiet ? NULL : client_ask_quietly(call->home, "status", NULL, CLIENT_PATIENCE_MS);
    const char *role = field_text(status, "role", "member");
    const bool may = strcmp(role, "founder") == 0 || strcmp(role, "sponsor") == 0;
    say_port(call, field_number(status, "port_taken", 0), field_number(status, "port", 0));
    json_decref(status);
    return may;
}

// In the background: prints the peer and the next commands. On a terminal, only a number would be confusing.
static int say_runs(const struct call *call, bool as_service, bool changed)
{
    const int pid = home_holder(call->home);
    if (call->out.json) {
        output_json(json_pack("{s:i,s:o,s:b}", "pid", pid, "home", output_text(call->home), "changed", changed));
        return 0;
    }
    if (call->out.quiet || !isatty(STDOUT_FILENO)) printf("%d\n", pid);
    if (!changed) {
        output_note(&call->out, "The peer runs already (process %d).", pid);
        return 0;
    }
    if (as_service)
        output_note(&call->out, "The peer runs as the service mycel (process %d); its log: journalctl -u mycel", pid);
    else
        output_note(&call->out, "The peer runs (process %d); its log: %s/log", pid, call->home);
    lend_say_start_notes(call);
    const uint64_t port = args_number(&call->args, "http", 0);
    if (port) output_note(&call->out, "The live page: http://127.0.0.1:%u/", (unsigned)port);
    output_note(&call->out, "\nNext:\n  %s map       see the mesh\n  %s %s", call->mycel, call->mycel,
                may_invite(call) ? "invite    let another machine in" : "status    is it healthy");
    return 0;
}

static int run_service(const struct call *call, bool changed)
{
    char said[512];
    const enum core_err err = service_start(said, sizeof said);
    if (!err) return say_runs(call, true, changed);
    output_error(&call->out, core_error_name(err),
                 "the service mycel did not start: %s; 'journalctl -u mycel' says why", said);
    return core_error_exit(err);
}

static int run_at_login(const struct call *call, bool changed)
{
    changed = changed || !login_is_set(call);
    char said[LOGIN_SAID] = "";
    const enum core_err err = login_add(call, said);
    if (err) {
        output_error(&call->out, core_error_name(err), "the peer can't be made to start at login: %s", said);
        return core_error_exit(err);
    }
    output_note(&call->out, "It now starts when you log in; 'mycel down --at-login' stops that.");
    return say_runs(call, false, changed);
}

// Less than a control message needs would end links.
static int refuse_rate(const struct call *call)
{
    enum { LEAST = 64000 };
    static const char *const flags[] = {"upload", "download"};
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (args_rate(&call->args, flags[i], LEAST) >= LEAST) continue;
        output_error(&call->out, "USAGE", "--%s must be at least 64kbit: a mesh needs that much", flags[i]);
        return core_error_exit(CORE_ERR_USAGE);
    }
    const char *relay = args_text(&call->args, "relay", "none");
    if (strcmp(relay, "none") == 0 || args_rate(&call->args, "relay", 0) >= LEAST) return 0;
    output_error(&call->out, "USAGE", "--relay takes a rate of 64kbit at least, such as 5mbit, or none; not '%s'",
                 relay);
    return core_error_exit(CORE_ERR_USAGE);
}

// On a terminal, the log alone says neither how to stop the peer nor how to get the prompt back.
static void say_foreground(const struct call *call)
{
    char key[HOME_PATH_SIZE + 8];
    snprintf(key, sizeof key, "%s/key", call->home);
    if (!call->out.progress || access(key, F_OK) != 0 || home_holder(call->home)) return;
    output_note(&call->out, "The peer runs in this terminal, which shows its log. Ctrl-C stops it; 'mycel up --detach' "
                            "runs it in the background.");
}

// Waits while the process that holds the home starts or ends. False: no process of this machine holds it any more, or
// it doesn't answer.
static bool is_running(const char *home)
{
    for (int waited = 0; waited < END_PATIENCE_MS && home_holder(home); waited += AGAIN_MS) {
        json_t *status = client_ask_quietly(home, "status", NULL, CLIENT_PATIENCE_MS);
        const bool up = status && strcmp(field_text(status, "state", "up"), "up") == 0;
        json_decref(status);
        if (up) return true;
        if (strchr("Tt", home_process_state(home_holder(home)))) break;
        nanosleep(&(struct timespec){.tv_nsec = AGAIN_MS * 1000000L}, NULL);
    }
    return false;
}

static int keep_running(const struct call *call, bool changed)
{
    const char *flag = running_flags_differ(call, home_holder(call->home));
    if (flag) {
        output_error(
            &call->out, core_error_name(CORE_ERR_IN_USE),
            "the peer of %s is already running, but not with this --%s; `mycel down`, then repeat this command",
            call->home, flag);
        return core_error_exit(CORE_ERR_IN_USE);
    }
    if (args_has(&call->args, "at-login") && !machine_is_home(call->home)) return run_at_login(call, changed);
    return say_runs(call, false, changed);
}

// With `if_needed`, a peer that runs already with the call's flags is a success. `changed`: the call has changed
// something before.
static int run_peer(struct call *call, bool if_needed, bool changed)
{
    struct node_options options;
    struct node_failure why = {0};
    if (args_number(&call->args, "http", 0) > UINT16_MAX) {
        output_error(&call->out, "USAGE", "--http takes a port, 0 to 65535");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const int refused = refuse_rate(call);
    if (refused) return refused;
    run_options(&options, call);
    if (!lend_set_gpu_variables(&call->args, &why)) return failed(call, CORE_ERR_USAGE, &why);
    if (!lend_folders_fit(&call->args, &options, &why)) return failed(call, CORE_ERR_USAGE, &why);
    fflush(stdout);
    enum core_err err = machine_as_root();
    if (!err && if_needed && is_running(call->home)) return keep_running(call, changed);
    if (!err) err = peer_wait_for_addresses(call, &options, options.detach, &why);
    const bool starts = changed || !home_holder(call->home);
    if (!err && service_takes(call)) return run_service(call, starts);
    // systemd starts a service; the shell's login file gets the peer only after a successful start.
    const bool at_login = args_has(&call->args, "at-login");
    if (!err && at_login && home_lock_elsewhere(call->home, &why)) err = CORE_ERR_IN_USE;
    if (!err && at_login && (login_has_services() || home_holder(call->home))) return run_at_login(call, starts);
    if (!err) err = machine_as_owner(call->home, true);
    if (!err && !options.detach) say_foreground(call);
    if (!err) err = node_run(&options, application_peer(), &why);
    // Another call was faster.
    if (err == CORE_ERR_IN_USE && if_needed && is_running(call->home)) return keep_running(call, changed);
    if (err) return failed(call, err, &why);
    if (at_login) return run_at_login(call, true);
    return options.detach ? say_runs(call, false, true) : 0;
}

// Waits until the home's lock is free: then the process has ended, and `up` can use the home.
static bool wait_until_free(const char *home, int timeout_ms)
{
    for (int waited = 0; waited < timeout_ms; waited += 20) {
        if (home_holder(home) == 0) return true;
        nanosleep(&(struct timespec){.tv_nsec = 20000000}, NULL);
    }
    return home_holder(home) == 0;
}

static int stop(struct call *call, const char *verb, int patience_ms, const char *said)
{
    json_t *answer;
    running_jobs_warn_of_stop(call);
    int status = client_ask(call, verb, NULL, patience_ms, &answer);
    const bool slow = status == 0 && !wait_until_free(call->home, SILENT_MS);
    if (slow) output_note(&call->out, "Waiting until the peer has ended its work in progress.");
    if (slow && !wait_until_free(call->home, END_PATIENCE_MS)) {
        output_error(&call->out, "TIMED_OUT", "process %d has answered, but doesn't exit; 'kill %d' ends it",
                     home_holder(call->home), home_holder(call->home));
        status = core_error_exit(CORE_ERR_TIMED_OUT);
    }
    if (status == 0 && call->out.json) {
        json_object_set_new(answer, "changed", json_true());
        output_json(answer);
        return 0;
    }
    if (status == 0) output_note(&call->out, "%s", said);
    json_decref(answer);
    return status;
}

static int stop_for_settings(struct call *call)
{
    struct call quiet = *call;
    quiet.out.json = false;
    return stop(&quiet, "down", CLIENT_PATIENCE_MS, "The peer restarts with its new settings.");
}

int command_up(struct call *call)
{
    if (args_has(&call->args, "cluster")) {
        int status = cluster_enrol(call, stop_for_settings);
        if (!status) rename_say_name_stays(call);
        const bool restarts = args_has(&call->args, "detach") || args_has(&call->args, "at-login");
        if (!status && restarts && is_running(call->home) && running_flags_differ(call, home_holder(call->home)))
            status = stop_for_settings(call);
        return status ? status : run_peer(call, true, call->changed);
    }
    const bool is_personal = args_has(&call->args, "personal");
    if (!is_personal && !was_typed(call, "name")) return run_peer(call, args_has(&call->args, "if-needed"), false);
    output_error(&call->out, "USAGE",
                 "%s names a new peer, so 'up' takes it only with --cluster FILE; 'mycel rename' renames this one",
                 is_personal ? "--personal" : "--name");
    return core_error_exit(CORE_ERR_USAGE);
}

// Other users can see the arguments of every process, so this replaces the token by '-'.
static void hide_token(const char *word)
{
    char *typed = (char *)word;  // of argv, which is the process's own to write
    memset(typed, 0, strlen(typed));
    typed[0] = '-';
}

// Has the running peer of a member dial the token's addresses\. Without --if-needed
// the command fails all the same, since it starts no peer and applies no flag.
static int pass_hint(struct call *call)
{
    json_t *answer = client_ask_quietly(call->home, "read_hint", NULL, CLIENT_PATIENCE_MS);
    if (args_has(&call->args, "if-needed")) {
        json_decref(answer);
        return run_peer(call, true, false);
    }
    output_error(&call->out, core_error_name(CORE_ERR_EXISTS), "a peer already runs in %s; %s", call->home,
                 answer ? "it dials the token's addresses, and keeps its settings; to change them, `mycel down` first"
                        : "it didn't take the token's addresses: `mycel down`, then repeat this command");
    json_decref(answer);
    return core_error_exit(CORE_ERR_EXISTS);
}

int command_join(struct call *call)
{
    const struct args *args = &call->args;
    char token[TOKEN_MAX];
    if (!input_read_token(args->words[0], token, TOKEN_MAX)) {
        output_error(&call->out, "MALFORMED",
                     "there is no token on standard input, or it is too long; 'mycel invite' "
                     "on a member prints one");
        return core_error_exit(CORE_ERR_MALFORMED);
    }
    const bool is_link = public_link_is_in(token);
    hide_token(args->words[0]);
    struct node_join_options options = {
        .home = call->home,
        .token = token,
        .peer_name = args_text(args, "name", NULL),
        .listen = args_text(args, "listen", NULL),
        .mine = args_has(args, "mine"),
        .wait_s = args_seconds(args, "wait", 0),
        .progress = peer_wait_tell,
        .context = call,
    };
    const char *address;
    while (options.sponsor_count < NODE_ADVERTISE_MAX &&
           (address = args_nth(args, "sponsor", options.sponsor_count)) != NULL)
        options.sponsors[options.sponsor_count++] = address;
    struct node_created created;
    struct node_failure why = {0};
    struct node_options peer;
    run_options(&peer, call);
    enum core_err err = peer_wait_for_addresses(call, &peer, true, &why);  // before the token is used
    if (!err) err = machine_as_owner(call->home, false);
    if (!err) err = is_link ? public_mesh_join(call, &options, &created, &why) : node_join(&options, &created, &why);
    if (err) return failed(call, err, &why);
    if (is_link) return run_peer(call, args_has(args, "if-needed"), !created.before);
    char mesh[CORE_ID_HEX];
    hex_encode(mesh, created.mesh.bytes, sizeof created.mesh.bytes);
    if (created.before)
        output_note(&call->out, "Already a member of the mesh %s (%.8s); only the token's addresses are used.",
                    created.name, mesh);
    else
        output_note(&call->out, "Admitted to the mesh %s (%.8s).", created.name, mesh);
    rename_say_name_stays(call);
    say_port(call, created.port_taken, created.port);
    return created.runs ? pass_hint(call) : run_peer(call, args_has(args, "if-needed"), !created.before);
}

int command_leave(struct call *call)
{
    json_t *heirs = call->out.quiet ? NULL : client_ask_quietly(call->home, "council_heirs", NULL, CLIENT_PATIENCE_MS);
    char said[LOGIN_SAID];
    const int status = stop(call, "leave", LEAVE_PATIENCE_MS,
                            "Left the mesh; the peer is stopped. Only 'mycel up' would bring it back.");
    if (status == 0 && !login_remove(call, said)) output_note(&call->out, "It no longer starts when you log in.");
    if (status == 0 && machine_is_home(call->home))
        output_note(&call->out, "Its service would, when the machine starts: 'systemctl disable mycel' prevents that.");
    const bool alone = field_true(heirs, "self") && field_number(heirs, "sponsors", 0) == 0;
    const bool has = json_array_size(json_object_get(heirs, "heirs")) > 0;
    if (status == 0 && alone && (has || strcmp(field_text(heirs, "wish", ""), "auto") != 0))
        output_note(&call->out, "No other peer can invite others%s. Keep its home: 'mycel up' starts it again.",
                    has ? " for the next 14 days" : "");
    json_decref(heirs);
    return status;
}

static int forget_login(struct call *call, bool *changed)
{
    char said[LOGIN_SAID] = "";
    const enum core_err err = login_remove(call, said);
    *changed = !err;
    if (!err) output_note(&call->out, "It no longer starts when you log in.");
    if (!err || (err == CORE_ERR_NOT_FOUND && args_has(&call->args, "if-needed"))) return 0;
    output_error(&call->out, core_error_name(err), "%s",
                 err == CORE_ERR_NOT_FOUND ? "this peer doesn't start at login; 'mycel down' alone stops it" : said);
    return core_error_exit(err);
}

int command_down(struct call *call)
{
    const bool at_login = args_has(&call->args, "at-login"), if_needed = args_has(&call->args, "if-needed");
    bool changed = false;
    const int status = at_login ? forget_login(call, &changed) : 0;  // a service stops its peer
    if (status) return status;
    if (if_needed) (void)is_running(call->home);  // a peer that starts can't be stopped yet
    const bool hidden = access(call->home, X_OK) != 0 && errno == EACCES;
    if (!(at_login || if_needed) || hidden || home_lock_look(call->home).pid)
        return stop(call, "down", CLIENT_PATIENCE_MS, "Stopped; 'mycel up --detach' brings the peer back.");
    if (call->out.json)
        output_json(json_pack("{s:b,s:b}", "stopped", true, "changed", changed));
    else if (!changed)
        output_note(&call->out, "No peer runs in %s.", call->home);
    return 0;
}
