// lab public: a public run on this machine, from the founding of its mesh to the check of its record. It runs the
// commands that stewards and guests would type, each with a home in HOME/lab-public/lab. The stewards listen on
// loopback, so each guest counts as an address block of its own.
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "core/check.h"
#include "core/sign.h"
#include "node/sandbox/folder.h"
#include "tools/cli/spawn.h"
#include "tools/lab/lab.h"
#include "tools/lab/lab_conf.h"
#include "tools/lab/verbs.h"

#define STEWARDS  4
#define HONEST    28  // guests: enough for two units
#define ROUNDS    8
#define TEXT(n)   DIGITS(n)
#define DIGITS(n) #n

enum { PEERS = STEWARDS + HONEST + 1, CHEAT = PEERS - 1, WORDS_MAX = 24, SAID_SIZE = 8192, POLL_MS = 100 };
enum { PATIENCE_S = 120 };  // for a vote or a round

static const char model[] = "name = tiny\nlayers = 2\nwidth = 32\nheads = 2\ninner = 64\ncontext = 32\nbatch = 4\n";

struct show {
    struct call *call;
    char folder[HOME_PATH_SIZE], record[HOME_PATH_SIZE + 16];
    struct lab_peer peers[PEERS];
    char run[CORE_ID_HEX];
    char said[SAID_SIZE];  // by the last command
};

// ---- commands ----

// Runs "mycel --home HOME WORDS.." for a peer, or without a home for -1. Returns its exit status.
static int try_command(struct show *s, int peer, const char *input, const char *const *words)
{
    char *all[WORDS_MAX] = {(char *)"mycel", (char *)"--home", peer < 0 ? s->folder : s->peers[peer].home};
    struct spawn spawned;
    for (size_t count = 3; *words; words++) {
        check(count + 1 < WORDS_MAX);
        all[count++] = (char *)*words;  // exec's signature; it isn't written to
    }
    if (client_interrupted()) return core_error_exit(CORE_ERR_INTERRUPTED);
    const enum core_err err = spawn_start(&spawned, s->call->program, all, input);
    snprintf(s->said, sizeof s->said, "%s", core_error_text(err));
    return err ? 1 : spawn_wait(&spawned, s->said, sizeof s->said);
}

static int fail(const struct show *s, const char *what, int status)
{
    if (client_interrupted()) return core_error_exit(CORE_ERR_INTERRUPTED);
    output_error(&s->call->out, "FAILED", "%s failed: %s; the peers' logs are in %s/lab", what, s->said, s->folder);
    return status > 0 && status < 126 ? status : 1;
}

static int run_command(struct show *s, int peer, const char *input, const char *const *words)
{
    const int status = try_command(s, peer, input, words);
    return status ? fail(s, words[0], status) : 0;
}
#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

// False: the wait has lasted too long, or was interrupted.
static bool nap(time_t since)
{
    nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    return time(NULL) - since < PATIENCE_S && !client_interrupted();
}

// ---- the mesh ----

static int found_mesh(struct show *s)
{
    char cards[STEWARDS * SAID_SIZE] = "", name[16], address[32];
    int status = 0;
    for (int i = 0; i < STEWARDS && !status; i++) {
        snprintf(name, sizeof name, "steward%d", i + 1);
        snprintf(address, sizeof address, "127.0.0.1:%u", lab_free_port());
        status = run_command(s, i, "", WORDS("init", "commons", "--public", "--name", name, "--listen", address, "-q"));
        snprintf(cards + strlen(cards), sizeof cards - strlen(cards), "%s\n", s->said);
    }
    for (int i = 0; i < STEWARDS && !status; i++) {
        status = run_command(s, i, cards, WORDS("init", "commons", "--public", "--with", "-"));
        if (!status) status = run_command(s, i, "", WORDS("up", "--detach", "--cpus", "1", "--rest", "never"));
    }
    return status;
}

static int admit_guests(struct show *s)
{
    char link[SAID_SIZE], name[16];
    int status = run_command(s, 0, "", WORDS("invite", "--public", "-q"));
    memcpy(link, s->said, sizeof link);
    for (int i = STEWARDS; i < PEERS && !status; i++) {
        snprintf(name, sizeof name, i == CHEAT ? "cheat" : "guest%d", i - STEWARDS + 1);
        if (i == CHEAT) setenv("MYCEL_FAULT", "cheat", 1);
        status =
            run_command(s, i, "", WORDS("join", link, "--name", name, "--detach", "--cpus", "1", "--rest", "never"));
    }
    unsetenv("MYCEL_FAULT");
    return status;
}

// ---- the run ----

// The multiplication table, again and again in another order.
static bool write_inputs(const char *text_path, const char *model_path)
{
    FILE *text = fopen(text_path, "we"), *config = fopen(model_path, "we");
    for (unsigned i = 0; text && i < 4000; i++) {
        const unsigned one = i % 11 + 2, other = i * 7 % 13;
        fprintf(text, "%u times %u is %u.\n", one, other, one * other);
    }
    if (config) fputs(model, config);
    const bool has_text = text && !fclose(text);
    return config && !fclose(config) && has_text;
}

static int start_run(struct show *s)
{
    char text[HOME_PATH_SIZE + 16], config[sizeof text], proposal[CORE_ID_HEX];
    snprintf(text, sizeof text, "%s/table.txt", s->folder);
    snprintf(config, sizeof config, "%s/tiny.ini", s->folder);
    snprintf(s->said, sizeof s->said, "%s", core_error_text(CORE_ERR_IO));
    if (!write_inputs(text, config)) return fail(s, "writing the text", 1);
    int status = run_command(s, 0, "",
                             WORDS("train", "--data", text, "--model", config, "--name", "table", "--rounds",
                                   TEXT(ROUNDS), "--inner-steps", "10", "--deadline", "3s", "--honest", TEXT(HONEST),
                                   "--propose", "--json", "-q"));
    json_t *answer = json_loads(s->said, 0, NULL);
    snprintf(s->run, sizeof s->run, "%s", field_text(answer, "run", ""));
    snprintf(proposal, sizeof proposal, "%s", field_text(answer, "proposal", ""));
    json_decref(answer);
    const time_t since = time(NULL);
    for (int i = 0; i < STEWARDS - 1 && !status; i++) {
        while ((status = try_command(s, i, "", WORDS("council", "vote", proposal, "yes"))) && nap(since)) continue;
        if (status) status = fail(s, "a steward's vote", status);
    }
    return status;
}

static void print_round(const struct show *s, const json_t *round)
{
    const int counted = (int)field_number(round, "counted", 0), disputed = (int)field_number(round, "disputed", 0);
    if (!counted && !disputed) return;
    output_note(&s->call->out, "round %2d: %d unit%s summed%s, loss %.2f; %d guests delivered",
                (int)field_number(round, "round", 0), counted, counted == 1 ? "" : "s", disputed ? ", 1 disputed" : "",
                field_number(round, "loss", 0), (int)field_number(round, "delivered", 0));
}

// `is_excluded` is set once the cheat is.
static int follow_run(struct show *s, bool *is_excluded)
{
    size_t told = 0;
    bool is_done = false;
    for (time_t since = time(NULL); !is_done && nap(since);) {
        json_t *run =
            client_ask_quietly(s->peers[0].home, "runs_show", json_pack("{s:s}", "run", s->run), POLL_MS * 50);
        const json_t *history = json_object_get(run, "history");
        const json_t *guests = json_object_get(json_object_get(run, "public"), "guests");
        for (; told < json_array_size(history); since = time(NULL)) print_round(s, json_array_get(history, told++));
        if (!*is_excluded && field_number(guests, "excluded", 0) > 0) {
            *is_excluded = true;
            output_note(&s->call->out, "          the stewards' own result differs from the cheat's: it is excluded");
        }
        is_done = !strcmp(field_text(run, "state", ""), "done");
        json_decref(run);
    }
    snprintf(s->said, sizeof s->said, "no round closed within %d s", PATIENCE_S);
    return is_done ? 0 : fail(s, "the run", 1);
}

static int play(struct show *s, bool *is_excluded)
{
    const struct output *out = &s->call->out;
    output_note(out, "%d stewards found a public mesh.", STEWARDS);
    int status = found_mesh(s);
    if (!status) output_note(out, "%d honest guests join by its link, and one that will make up its results.", HONEST);
    if (!status) status = admit_guests(s);
    if (!status) output_note(out, "A quorum of stewards votes for a run. In its first round, all guests are on trial.");
    if (!status) status = start_run(s);
    if (!status) status = follow_run(s, is_excluded);
    return status ? status : run_command(s, 1, "", WORDS("record", "export", s->run, "-o", s->record));
}

// ---- the command ----

static bool stop_peers(struct show *s)
{
    for (unsigned i = 0; i < PEERS; i++) lab_look(&s->peers[i], s->folder, i + 1, CLIENT_PATIENCE_MS);
    return lab_stop(&s->call->out, s->peers, PEERS);
}

static int check_record(struct show *s, bool is_excluded)
{
    const struct output *out = &s->call->out;
    output_note(out, "All peers have stopped. An outsider replays every unit from the record alone:");
    const int status = run_command(s, -1, "", WORDS("record", "verify", s->record, "all", "--replay"));
    if (status) return status;
    if (out->json)
        output_json(json_pack("{s:s, s:o, s:b}", "run", s->run, "record", output_text(s->record), "cheat_excluded",
                              is_excluded));
    else
        puts(s->said);
    output_note(out, "\nNext:\n  mycel credits %s\n  mycel record show %s", s->record, s->record);
    return 0;
}

int command_lab_public(struct call *call)
{
    struct show *s = calloc(1, sizeof *s);
    bool is_excluded = false;
    check(s);
    s->call = call;
    snprintf(s->folder, sizeof s->folder, "%.*s/lab-public", HOME_PATH_SIZE - 64, call->home);
    snprintf(s->record, sizeof s->record, "%s/record", s->folder);
    client_catch_interrupts();
    lab_conf_enter(s->folder);
    int status = stop_peers(s) ? 0 : core_error_exit(CORE_ERR_PARTLY);  // of a command that was killed
    if (!status) {
        folder_remove(s->folder);
        status = play(s, &is_excluded);
        if (!stop_peers(s) && !status) status = core_error_exit(CORE_ERR_PARTLY);
    }
    if (!status) status = check_record(s, is_excluded);
    free(s);
    return status;
}
