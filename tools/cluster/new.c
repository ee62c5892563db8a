// cluster new: founds a cluster in this home, and writes its file.
#include <string.h>

#include "core/json_values.h"
#include "mesh/identity/identity.h"
#include "tools/cluster/place.h"
#include "tools/cluster/verbs.h"

static void print_cluster(const struct call *call, const struct cluster_paths *paths, const struct cluster_file *file)
{
    char mesh[CORE_ID_HEX], until[VALUES_TIME_SIZE];
    hex_encode(mesh, file->charter.id.bytes, sizeof file->charter.id.bytes);
    if (strcmp(paths->lasting, "-") != 0)
        printf("mesh  %s  %s\nhome  %s\nfile  %s\n", mesh, file->charter.name, call->home, paths->lasting);
    if (paths->ephemeral[0]) printf("file  %s  (ephemeral members only)\n", paths->ephemeral);
    output_note(&call->out, "The file is a secret: whoever has it can join, read the store and run tasks.");
    cluster_file_say_reach(call, file);
    if (file->enrolment.expires_s && time_text(until, file->enrolment.expires_s))
        output_note(&call->out, "It expires at %s, and its members with it; 'mycel cluster rotate' renews it.", until);
    if (!file->seeds.count) output_note(&call->out, "It names no seeds, so the machines must be in one LAN.");
    output_note(&call->out, "Back up this home: only it can rotate the file, and a cluster has no heirs.");
    if (cluster_file_trusts_lasting(file))
        output_note(&call->out, "This home trusts no member unless it runs 'up --cluster', which guards its key. Start "
                                "jobs on another member, or name their hosts by --trust.");
    struct output elsewhere = call->out;
    elsewhere.mycel = NULL;
    output_note(&elsewhere, "\nNext, on every machine:\n  mycel up --cluster %s --detach",
                strcmp(paths->lasting, "-") ? paths->lasting : "FILE");
}

int command_cluster_new(struct call *call)
{
    static struct cluster_file file;
    static struct cluster_paths paths;
    const char *name = call->args.words[0];
    if (strcmp(args_text(&call->args, "fault-model", "trusted"), "trusted") != 0) {
        output_error(&call->out, "USAGE",
                     "a cluster can't tolerate liars, since whoever has its file is any number of "
                     "members; 'mycel init NAME --fault-model byzantine' makes a mesh by invitation");
        return core_error_exit(CORE_ERR_USAGE);
    }
    int status = charter_name_valid(name) ? cluster_paths_choose(call, name, NULL, &paths) : 0;
    if (!status) status = cluster_place_found(call, name, &file);
    identity_forget(&file.key, sizeof file.key);
    if (!status) status = cluster_paths_save(call, &paths);
    if (status) return status;
    if (call->out.json)
        output_json(cluster_paths_json(call, &paths, &file));
    else
        print_cluster(call, &paths, &file);
    return 0;
}
