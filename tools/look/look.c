// status: a peer's view of itself and of the mesh.
#include <string.h>

#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/look/restart_note.h"
#include "tools/look/status_wait.h"
#include "tools/look/work_text.h"
#include "tools/council.h"
#include "tools/look/health.h"
#include "tools/look/follow.h"

static enum tint state_tint(const char *state)
{
    if (strcmp(state, "alive") == 0 || strcmp(state, "up") == 0 || strcmp(state, "running") == 0) return TINT_GOOD;
    if (strcmp(state, "suspect") == 0 || strcmp(state, "waiting") == 0 || strcmp(state, "leaving") == 0)
        return TINT_WARN;
    if (strcmp(state, "dead") == 0 || strcmp(state, "failed") == 0) return TINT_BAD;
    return TINT_NONE;
}

static void print_problems(const struct output *out, const json_t *problems)
{
    size_t i;
    json_t *problem;
    json_array_foreach(problems, i, problem)
    {
        char text[512];
        if (json_is_string(problem))
            snprintf(text, sizeof text, "%s", json_string_value(problem));
        else
            client_describe_wait(out, text, sizeof text, problem);
        char lead[32];
        snprintf(lead, sizeof lead, "  %s!%s ", output_tint(out, TINT_BAD), output_plain(out));
        output_wrapped(stdout, 4, lead, text);
    }
}

static void print_liars(const struct output *out, const json_t *run)
{
    size_t i;
    json_t *liar;
    json_array_foreach(json_object_get(run, "liars"), i, liar)
    {
        const char *what = field_text(liar, "what", "");
        const bool wrong = strncmp(what, "computed", 8) == 0;  // bad memory is no lie
        printf("         %s%s%s     %s (%.8s) %s: it is left out of the run\n", output_tint(out, TINT_BAD),
               wrong ? "wrong" : "lied ", output_plain(out), field_text(liar, "peer", "?"), field_text(liar, "id", ""),
               what);
    }
}

static void print_runs(const struct output *out, const json_t *runs)
{
    size_t i;
    json_t *run;
    json_array_foreach(runs, i, run)
    {
        const char *state = field_text(run, "state", "?");
        char loss[TEXT_SIZE];
        printf("%-8s %.8s  %s%s%s  round %.0f of %.0f  loss %s\n", i == 0 ? "runs" : "", field_text(run, "id", ""),
               output_tint(out, state_tint(state)), state, output_plain(out), field_number(run, "round", 0),
               field_number(run, "rounds", 0), text_loss(loss, field_number(run, "loss", -1)));
        const char *guests = field_text(json_object_get(run, "public"), "summary", NULL);
        if (guests) output_wrapped(stdout, 17, "         public: ", guests);
        print_liars(out, run);
        (void)follow_print_wrong_work(stdout, "         ", run);
        const char *decides = field_text(run, "decides", "");
        if (*decides) printf("%9sdecided by %s alone, until it goes\n", "", decides);
        const json_t *wait = json_object_get(run, "waiting"), *failure = json_object_get(run, "failure");
        char text[512], lead[32];
        client_describe_wait(out, text, sizeof text, failure);
        if (json_is_object(failure)) output_wrapped(stdout, 17, "         failed: ", text);
        if (!json_is_object(wait)) continue;
        client_describe_wait(out, text, sizeof text, wait);
        snprintf(lead, sizeof lead, "%9s%s", "", client_wait_lead(wait));
        output_wrapped(stdout, (unsigned)strlen(lead), lead, text);
    }
}

// Appends "name 3, other 1" for the non-zero values in `counts`, with their names in JSON.
static void add_counts(char *text, size_t size, const json_t *counts)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)counts, key, value)
    {
        size_t used = strlen(text);
        if (!json_is_number(value) || json_number_value(value) <= 0) continue;
        snprintf(text + used, size - used, "%s%s %.0f", used ? ", " : "", key, json_number_value(value));
    }
}

// A line of counts under `name`; nothing when all are 0.
static void print_counts(const char *name, const json_t *const *lists, size_t count)
{
    char text[2048] = "", lead[16];
    for (size_t i = 0; i < count; i++) add_counts(text, sizeof text, lists[i]);
    snprintf(lead, sizeof lead, "%-8s ", name);
    if (text[0]) output_wrapped(stdout, 9, lead, text);
}

// The gateway's port, where one was asked for.
static void print_gateway(const json_t *s)
{
    const json_t *map = json_object_get(s, "port_map");
    const char *state = field_text(map, "state", "off"), *why = field_text(map, "why", "");
    if (strcmp(state, "off") == 0) return;
    printf("%-8s ", "gateway");
    if (strcmp(state, "mapped") == 0)
        printf("%s by %s%s%s\n", field_text(map, "external", "?"), field_text(map, "by", "?"), *why ? ", but " : "",
               why);
    else
        printf("no port: %s\n", *why ? why : "it is being asked");
}

// How members find each other when addresses change, or that they don't.
static void print_find(const json_t *s)
{
    const json_t *find = json_object_get(s, "find");
    const char *lone = field_text(s, "lone_address", ""), *why = field_text(find, "why", "");
    const double kept = field_number(find, "kept", 0);
    char text[256];
    if (*lone && field_number(s, "peers_known", 0) > 0) {
        snprintf(text, sizeof text,
                 "all are met at %s alone; should that change, they lose each other, unless each runs with --find dht",
                 lone);
        output_wrapped(stdout, 9, "         ", text);
    }
    if (strcmp(field_text(find, "ports", ""), "drawn") == 0 && strcmp(field_text(s, "reached", ""), "yes") != 0)
        output_wrapped(stdout, 9, "         ",
                       "this router uses symmetric NAT: other peers behind NAT can't connect to this one, unless a "
                       "machine with a public address relays (`mycel up --lend none` there)");
    if (!field_true(find, "on")) return;
    printf("%-8s members at new addresses by the DHT", "finds");
    if (*why)
        printf(": %s\n", why);
    else if (kept > 0)
        printf("; %.0f of its nodes know where this peer is\n", kept);
    else
        printf("\n");
}

// The owner's bandwidth limits, if set.
static void print_line(const json_t *line)
{
    const double upload = field_number(line, "upload", 0), download = field_number(line, "download", 0);
    if (upload <= 0 && download <= 0) return;
    printf("%-8s ", "line");
    if (upload > 0) printf("uploads at most %g Mbit/s", upload / 1e6);
    if (download > 0) printf("%sdownloads at most %g Mbit/s", upload > 0 ? ", " : "", download / 1e6);
    printf("\n");
}

static void print_network(const struct output *out, const json_t *s)
{
    const double stopped = field_number(s, "peers_stopped", 0), slow = field_number(s, "peers_slow", 0);
    const struct {
        double count;
        const char *name;
    } others[] = {{field_number(s, "peers_suspect", 0) - slow, "suspect"},
                  {slow, "slow"},
                  {field_number(s, "peers_unreachable", 0) - stopped, "out of reach"},
                  {stopped, "stopped or asleep"},
                  {(double)json_array_size(json_object_get(s, "other_releases")), "with another release"},
                  {field_number(s, "peers_left", 0), "left"}};
    printf("%-8s ", "peers");
    const json_t *linked = json_object_get(s, "public_links");
    const char *role = field_text(s, "role", "");
    if (strcmp(role, "guest") == 0)
        printf("%.0f of %.0f stewards linked", field_number(linked, "stewards_linked", 0),
               field_number(linked, "stewards", 0));
    else if (field_number(s, "peers_known", 0) > 0)
        printf("%.0f of %.0f up", field_number(s, "peers_up", 0), field_number(s, "peers_known", 0));
    else
        printf("no other yet");
    if (field_number(s, "peers_known", 0) == 0 && strcmp(role, "member") != 0 && !json_is_object(linked))
        printf("; '%s invite' lets one in", out->mycel);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (others[i].count > 0) printf(", %.0f %s", others[i].count, others[i].name);
    if (strcmp(role, "steward") == 0) printf("; guests linked: %.0f", field_number(linked, "guests_linked", 0));
    printf("\n");
    char tx[TEXT_SIZE], rx[TEXT_SIZE];
    char bulk[24] = "";
    if (field_number(s, "bulk_port", 0) > 0) snprintf(bulk, sizeof bulk, " and %.0f", field_number(s, "bulk_port", 0));
    printf("%-8s port %.0f%s, sent %s, received %s, %.0f refused\n", "net", field_number(s, "port", 0), bulk,
           text_bytes(tx, field_number(s, "tx_bytes", 0)), text_bytes(rx, field_number(s, "rx_bytes", 0)),
           field_number(s, "refused", 0));
    if (strcmp(field_text(s, "reached", ""), "no") == 0) printf("%9snot reachable from outside its network\n", "");
    if (strcmp(field_text(s, "bulk_reached", ""), "no") == 0)
        printf("%9sothers reach port %.0f, but not %.0f: forward that one, too\n", "", field_number(s, "port", 0),
               field_number(s, "bulk_port", 0));
    print_gateway(s);
    print_find(s);
    print_line(json_object_get(s, "line"));
    const json_t *gossip = json_object_get(s, "gossip"), *by = json_object_get(s, "refused_by");
    const json_t *refused[] = {json_object_get(by, "links"), json_object_get(by, "messages"),
                               json_object_get(gossip, "refused_by")};
    const json_t *links = json_object_get(s, "links"), *dropped = json_object_get(s, "dropped");
    print_counts("links", &links, 1);
    print_counts("refused", refused, sizeof refused / sizeof refused[0]);
    print_counts("dropped", &dropped, 1);
}

// One line for each device: its work and load, or the reason of its failure.
static void print_lanes(const json_t *s)
{
    size_t i;
    json_t *l;
    const char *name = "devices";
    json_array_foreach(json_object_get(s, "lanes"), i, l)
    {
        const char *state = field_text(l, "state", "up"), *device = field_text(l, "device", "?");
        const char *why = field_text(l, "why", ""), *doing = field_text(l, "doing", NULL);
        double waiting = field_number(l, "waiting", 0);
        if (strcmp(state, "elsewhere") == 0) continue;
        printf("%-8s %-9s", name, device);
        name = "";
        if (why[0]) {
            printf(" %s\n", state);
            continue;
        }
        if (strcmp(device, "cpu") == 0)
            printf(" %.0f thread%s,", field_number(l, "threads", 0), field_number(l, "threads", 0) == 1 ? "" : "s");
        else
            printf(" %.24s,", field_text(l, "model", ""));
        printf(" %.0f %% busy", 100 * field_number(l, "utilisation", field_number(l, "busy", 0)));
        if (doing) printf(", %s%s%.8s", doing, field_text(l, "run", NULL) ? " " : "", field_text(l, "run", ""));
        if (waiting > 0) printf(", %.0f waiting", waiting);
        printf("\n");
    }
}

// Models that it serves, and layers that it computes for other members.
static void print_served(const json_t *served, const json_t *computes)
{
    const json_t *s, *part;
    char text[TEXT_SIZE];
    size_t i, k;
    json_array_foreach(served, i, s)
    {
        printf("%-8s %s at %s/v1, %s", i == 0 ? "serves" : "", field_text(s, "name", ""), field_text(s, "url", ""),
               field_text(s, "state", ""));
        const char *device = field_text(s, "device", "cpu");
        if (strcmp(device, "cpu") != 0) printf(", on %s", device);
        json_array_foreach(json_object_get(s, "parts"), k, part) if (k > 0)
            printf("%s%s", k == 1 ? ", together with " : ", ", field_text(part, "peer", "?"));
        const double missing = field_number(json_object_get(s, "memory"), "missing_bytes", 0);
        if (missing > 0) printf("; %s of memory are missing, so it reads from the disk", text_bytes(text, missing));
        printf("\n");
    }
    json_array_foreach(computes, i, part)
    {
        const json_t *layers = json_object_get(part, "layers");
        const char *device = field_text(part, "device", "cpu");
        printf("%-8s layers %lld to %lld of a model that %s answers with", i == 0 ? "computes" : "",
               json_integer_value(json_array_get(layers, 0)), json_integer_value(json_array_get(layers, 1)),
               field_text(part, "peer", "?"));
        if (strcmp(device, "cpu") != 0) printf(", on %s", device);
        printf("\n");
    }
}

// Adds `absent` to the rows of running trainings. The peer asks those members for their reasons, so `status` lacks it.
static void add_absent(const struct call *call, const json_t *rows)
{
    enum { TRAININGS_MAX = 4 };
    for (size_t i = 0, asked = 0; i < json_array_size(rows) && asked < TRAININGS_MAX; i++) {
        json_t *row = json_array_get(rows, i);
        if (!work_is_training(row)) continue;
        json_t *ask = json_pack("{s:s, s:b}", "id", field_text(row, "id", ""), "brief", true);
        json_t *view = client_ask_quietly(call->home, "training", ask, CLIENT_PATIENCE_MS);
        if (view) json_object_set(row, "absent", json_object_get(view, "absent"));
        json_decref(view);
        asked++;
    }
}

static void print_absent(const json_t *row)
{
    enum { SHOWN = 5 };
    const json_t *absent = json_object_get(row, "absent");
    char text[WORK_TEXT_SIZE];
    for (size_t i = 0; i < json_array_size(absent) && i < SHOWN; i++)
        output_wrapped(stdout, 11, "           ", work_text_absence(text, json_array_get(absent, i)));
    if (json_array_size(absent) > SHOWN)
        printf("%11sand more: 'mycel top %.8s' lists them\n", "", field_text(row, "id", ""));
}

// A line for each piece of work, and below it the hosts that work on it, or the reason why none does.
static void print_work(const json_t *s)
{
    enum { SHOWN = 20 };
    const json_t *all = json_object_get(s, "work");
    const size_t count = json_array_size(all), shown = count < SHOWN ? count : SHOWN;
    const double more = (double)(count - shown) + field_number(s, "work_omitted", 0);
    for (size_t i = 0; i < shown; i++) {
        const json_t *row = json_array_get(all, i);
        const char *title = field_text(row, "title", ""), *kind = field_text(row, "kind", "?");
        char text[3 * WORK_TEXT_SIZE], part[WORK_TEXT_SIZE], left[TEXT_SIZE];
        const char *lead = i ? "         " : "work     ";
        if (work_is_queue(row)) {
            snprintf(text, sizeof text, "queue for %s: %s", field_text(row, "by", "?"),
                     work_text_queue(part, row, false));
            output_wrapped(stdout, 11, lead, text);
            continue;
        }
        work_text_progress(part, row, false);
        snprintf(text, sizeof text, "%s %.8s  %s  %s%sfor %s%s%s", work_text_kind(row), field_text(row, "id", ""),
                 field_text(row, "state", "?"), part, part[0] ? " " : "", field_text(row, "by", "?"),
                 title[0] ? ": " : "", title);
        output_wrapped(stdout, 11, lead, text);
        const double left_s = field_number(row, "left_s", 0);
        if (work_text_hosts(part, row)[0]) {
            snprintf(text, sizeof text, "%s%s%s%s", part, left_s > 0 ? "; about " : "",
                     left_s > 0 ? text_seconds(left, left_s) : "", left_s > 0 ? " left" : "");
            output_wrapped(stdout, 11, "           ", text);
        }
        if (!work_is_job(row)) print_absent(row);  // Most members have no part in a job, and its plan has said why.
        // The lines on runs have their reasons.
        if (strcmp(kind, "run") != 0 && work_text_reason(part, row)[0]) output_wrapped(stdout, 11, "           ", part);
    }
    if (more > 0) printf("%-8s and %.0f more: 'mycel top', 'mycel task ls' and 'mycel job ls' list them\n", "", more);
}

static void print_council(const json_t *open)
{
    enum { SHOWN = 3 };
    const size_t count = json_array_size(open);
    for (size_t i = 0; i < count && i < SHOWN; i++) {
        const json_t *p = json_array_get(open, i);
        char what[PROPOSAL_WHAT_SIZE], text[PROPOSAL_WHAT_SIZE + 80];
        proposal_what(p, what);
        snprintf(text, sizeof text, "%.8s: %s; %.0f of %zu say yes", field_text(p, "id", ""), what,
                 field_number(p, "yes", 0), json_array_size(json_object_get(p, "voters")));
        output_wrapped(stdout, 9, i ? "         " : "council  ", text);
    }
    if (count > SHOWN) printf("%-8s %zu more: 'mycel council ls'\n", "", count - SHOWN);
}

static void print_lending(const json_t *lending)
{
    const char *why = field_text(lending, "why", "");
    const double parts = field_number(lending, "parts", 0);
    char text[256];
    snprintf(text, sizeof text, "nothing now: %s", why);
    if (why[0])
        output_wrapped(stdout, 9, "lends    ", text);
    else if (parts > 0)
        printf("%-8s %.0f part%s of others' tasks at a time%s%s\n", "lends", parts, parts == 1 ? "" : "s",
               field_true(lending, "gpus") ? ", with GPUs" : "",
               field_true(lending, "unconfined")       ? ", without a sandbox"
               : field_text(lending, "watched", "")[0] ? ""
                                                       : ", held by control groups");
    const char *limit = field_text(lending, "limit", "");
    if (parts > 0 && limit[0]) output_wrapped(stdout, 9, "         ", limit);
    const json_t *to = json_object_get(lending, "to"), *whom;
    size_t i;
    json_array_foreach(to, i, whom) printf("%-8s %s %s\n", "", i ? "and" : "to", json_string_value(whom));
}

static void print_guest(const json_t *guest)
{
    const char *name;
    json_t *text;
    json_object_foreach(json_object_get(guest, "texts"), name, text)
    {
        char lead[16];
        snprintf(lead, sizeof lead, "%-8s ", name);
        if (json_is_string(text)) output_wrapped(stdout, 9, lead, json_string_value(text));
    }
}

int command_status(struct call *call)
{
    json_t *s = NULL;
    int status = status_wait(call);
    if (!status) status = client_ask(call, "status", NULL, CLIENT_PATIENCE_MS, &s);
    if (!s) return status;
    if (args_has(&call->args, "all")) return health_of_all(call, s);
    add_absent(call, json_object_get(call->out.json ? s : work_shown(s), "work"));
    if (call->out.json) {
        output_json(s);
        return status;
    }
    const struct output *out = &call->out;
    bool healthy = field_true(s, "healthy");
    char used[TEXT_SIZE], budget[TEXT_SIZE], uptime[TEXT_SIZE];
    printf("%s%s%s\n", output_tint(out, healthy ? TINT_GOOD : TINT_BAD), healthy ? "healthy" : "unhealthy",
           output_plain(out));
    print_problems(out, json_object_get(s, "problems"));
    health_print_told(out, s);
    const char *state = field_text(s, "state", "up");
    const bool up = strcmp(state, "up") == 0;
    printf("%-8s %s  %.8s  %s, %s%sup for %s\n", "peer", field_text(s, "name", ""), field_text(s, "id", ""),
           field_text(s, "role", "member"), up ? "" : state, up ? "" : ", ",
           text_seconds(uptime, field_number(s, "uptime_s", 0)));
    restart_note_print(call, s);
    const char *rests = field_text(json_object_get(s, "resting"), "text", "");
    if (*rests) output_wrapped(stdout, 9, "rests    ", rests);
    if (field_true(s, "helper")) printf("%-8s others to reach each other, and does nothing else\n", "helps");
    const bool lies = strcmp(field_text(s, "fault_model", "trusted"), "byzantine") == 0;
    printf("%-8s %s  %.8s%s\n", "mesh", field_text(s, "mesh_title", field_text(s, "mesh_name", "")),
           field_text(s, "mesh", ""), lies ? ", whose members may lie" : "");
    print_guest(json_object_get(s, "guest"));
    print_network(out, s);
    print_lanes(s);
    print_served(json_object_get(s, "served"), json_object_get(s, "computes"));
    print_work(work_shown(s));
    print_council(json_object_get(s, "council"));
    print_lending(json_object_get(s, "lending"));
    printf("%-8s %s of %s", "memory", text_bytes(used, field_number(s, "memory_used_bytes", 0)),
           text_bytes(budget, field_number(s, "memory_bytes", 0)));
    printf("; served models may take up to %s\n", text_bytes(budget, field_number(s, "answer_memory_bytes", 0)));
    const json_t *process = json_object_get(s, "process");
    if (process)
        printf("%-8s %.0f, %s resident, %.1f s of processor time\n", "process", field_number(s, "pid", 0),
               text_bytes(used, field_number(process, "rss_bytes", 0)), field_number(process, "cpu_s", 0));
    printf("%-8s %s\n", "home", field_text(s, "home", call->home));
    printf("%-8s %s in the log\n", "record", text_things(used, field_number(s, "record_height", 0), "decision"));
    print_runs(out, json_object_get(s, "runs"));
    json_decref(s);
    return status;
}
