// cluster ls: the clusters that have a home in this user's folders. It reads files, and asks no peer and no host.
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/home/setup.h"
#include "tools/cli/client.h"
#include "tools/cluster/verbs.h"

enum { HOSTS_BYTES = 1 << 20, ID_BYTES = 4 };

// The hosts on which `cluster up` has started a peer.
static json_t *hosts_json(const char *path)
{
    struct home home = {.lock = -1};
    json_t *hosts = json_array();
    uint8_t *text = NULL;
    size_t size = 0;
    snprintf(home.path, sizeof home.path, "%s", path);
    if (home_read(&home, "hosts", HOSTS_BYTES, &text, &size)) return hosts;
    for (size_t at = 0, end = 0; at < size; at = ++end) {
        while (end < size && text[end] != '\n') end++;
        if (end > at) json_array_append_new(hosts, json_stringn((const char *)text + at, end - at));
    }
    free(text);
    return hosts;
}

// The machines of a shared disk have a home each. A cluster's row is its administrator's, or else the first.
static void add_home(json_t *clusters, const char *path)
{
    struct charter charter;
    struct certificate own;
    struct node_created member;
    char id[CORE_ID_HEX];
    if (!setup_read_member(path, &charter, &own, &member) || !charter_is_cluster(&charter)) return;
    hex_encode(id, charter.id.bytes, sizeof charter.id.bytes);
    const bool founded = own.roles & ROLE_FOUNDER;
    if (json_object_get(clusters, id) && !founded) return;
    json_object_set_new(clusters, id,
                        json_pack("{s:s, s:s, s:s, s:o, s:o}", "name", member.name, "id", id, "role",
                                  own.roles & ROLE_SPONSOR ? "administrator" : "member", "home", output_text(path),
                                  "hosts", hosts_json(path)));
}

static void add_usual_homes(json_t *clusters)
{
    char path[HOME_PATH_SIZE], pattern[2 * HOME_PATH_SIZE + 8];
    size_t size = 0;
    glob_t found;
    if (home_path_of_cluster(path, "any", (const uint8_t[ID_BYTES]){0}, -1)) return;
    for (int i = 0; i < 2; i++) *strrchr(path, '/') = 0;  // without NAME-ID/HOST
    for (const char *at = path; *at; pattern[size++] = *at++)
        if (strchr("*?[\\", *at)) pattern[size++] = '\\';
    snprintf(pattern + size, sizeof pattern - size, "/%s/%s", "*", "*");
    if (glob(pattern, GLOB_ONLYDIR, NULL, &found)) return;
    for (size_t i = 0; i < found.gl_pathc; i++) add_home(clusters, found.gl_pathv[i]);
    globfree(&found);
}

static void print_cluster(const json_t *cluster)
{
    const json_t *hosts = json_object_get(cluster, "hosts"), *host;
    char *text = NULL;
    size_t i, size;
    printf("%s  %.8s  %s\n  home   %s\n", field_text(cluster, "name", ""), field_text(cluster, "id", ""),
           field_text(cluster, "role", ""), field_text(cluster, "home", ""));
    FILE *line = json_array_size(hosts) ? open_memstream(&text, &size) : NULL;
    if (!line) return;
    json_array_foreach(hosts, i, host) fprintf(line, "%s%s", i ? " " : "", json_string_value(host));
    if (fclose(line) == 0) output_wrapped(stdout, 9, "  hosts  ", text);
    free(text);
}

int command_cluster_ls(struct call *call)
{
    json_t *by_id = json_object(), *clusters = json_array(), *cluster;
    const char *id;
    size_t i;
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    add_home(by_id, call->home);
    add_usual_homes(by_id);
    json_object_foreach(by_id, id, cluster) json_array_append(clusters, cluster);
    json_decref(by_id);
    if (call->out.json) {
        output_json(json_pack("{s:o}", "clusters", clusters));
        return 0;
    }
    client_make_safe(clusters);
    json_array_foreach(clusters, i, cluster) print_cluster(cluster);
    if (!json_array_size(clusters)) output_note(&call->out, "No cluster yet; 'mycel cluster up NAME HOSTS' makes one.");
    json_decref(clusters);
    return 0;
}
