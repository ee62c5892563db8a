#include "tools/cluster/enrol.h"

#include <string.h>
#include <time.h>
#include <unistd.h>

#include "mesh/identity/identity.h"
#include "node/machine.h"
#include "tools/cli/client.h"
#include "tools/cluster/personal.h"
#include "tools/cluster/place.h"
#include "tools/cluster/seed_check.h"

enum { MAKING_TRIES = 250, MAKING_NS = 20000000 };  // another call may be making the same home

static int enrol_home(struct call *call, const struct cluster_file *file, struct cluster_enrolled *out)
{
    char name[CHARTER_NAME_MAX + 1];
    const char *usual_name = args_has(&call->args, "personal") ? personal_name(name) : NULL;
    const struct cluster_enrol_options options = {.home = call->home,
                                                  .file = file,
                                                  .peer_name = args_text(&call->args, "name", usual_name),
                                                  .listen = args_text(&call->args, "listen", NULL)};
    struct node_failure why = {0};
    char key[HOME_PATH_SIZE + 8];
    snprintf(key, sizeof key, "%s/key", call->home);
    const uint64_t rotated_s = access(key, F_OK) == 0 ? 0 : seed_check_rotated(file);
    enum core_err err = rotated_s ? cluster_refuse_rotated(rotated_s, &why) : machine_as_owner(call->home, false);
    if (!err) err = cluster_home_enrol(&options, out, &why);
    for (int i = 0; i < MAKING_TRIES && (err == CORE_ERR_IN_USE || err == CORE_ERR_EXISTS); i++) {
        nanosleep(&(struct timespec){.tv_nsec = MAKING_NS}, NULL);
        err = cluster_home_enrol(&options, out, &why);
    }
    if (err) return cluster_failed(call, err, &why);
    call->changed |= out->changed;
    // Commands may find the home by themselves now that it has a key, and hints then need no --home.
    char home[HOME_PATH_SIZE];
    memcpy(home, call->home, sizeof home);
    call_set_home(call, home);
    return 0;
}

static int take_settings(struct call *call, const struct cluster_file *file, int stop(struct call *call))
{
    struct cluster_enrolled again;
    if (args_has(&call->args, "detach") || args_has(&call->args, "at-login")) {
        const int status = stop(call);
        return status ? status : enrol_home(call, file, &again);
    }
    output_error(&call->out, core_error_name(CORE_ERR_EXISTS),
                 "the peer in %s runs with other settings than the file's; with --detach this command restarts it",
                 call->home);
    return core_error_exit(CORE_ERR_EXISTS);
}

static int enrol(struct call *call, const struct cluster_file *file, int stop(struct call *call))
{
    struct cluster_enrolled enrolled;
    const bool is_personal = args_has(&call->args, "personal");
    int status = is_personal ? personal_check_home(call) : 0;
    if (!status) status = enrol_home(call, file, &enrolled);
    if (!status && is_personal) status = personal_store_setting(call);
    if (!status) status = cluster_file_hide(call, args_text(&call->args, "cluster", "-"));
    if (status) return status;
    if (!enrolled.home.before) output_note(&call->out, "Enrolled in the cluster %s.", enrolled.home.name);
    cluster_file_say_reach(call, file);
    if (is_personal) output_note(&call->out, "This peer lends nothing itself, and may be off while you have no jobs.");
    if (enrolled.outdated)
        output_note(&call->out, "The cluster file was rotated or has expired; this peer stays a member without it.");
    json_t *answer = NULL;
    if (enrolled.settings_wait)
        status = take_settings(call, file, stop);
    else if (enrolled.changed && enrolled.home.runs)
        status = client_ask(call, "cluster_read", NULL, CLIENT_PATIENCE_MS, &answer);
    json_decref(answer);
    if (status || !call_apply_conf(call)) return status;
    output_error(&call->out, "USAGE", "%s", call->args.error);
    return core_error_exit(CORE_ERR_USAGE);
}

int cluster_enrol(struct call *call, int stop(struct call *call))
{
    static struct cluster_file file;
    int status = cluster_file_load(call, args_text(&call->args, "cluster", "-"), &file);
    if (!status) status = cluster_place_member(call, &file);
    if (!status) status = enrol(call, &file, stop);
    identity_forget(&file.key, sizeof file.key);
    return status;
}
