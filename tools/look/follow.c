#include "tools/look/follow.h"

#include <string.h>
#include <unistd.h>

enum { HEADING_EVERY = 20, BAR_WIDTH = 20 };

struct printed {
    unsigned rows;      // under the last heading
    char resting[512];  // members that rested in the last round
    bool missed;        // a trainer of a run with a seed has missed a round
    double speedup;     // the last one that was told; 0: none
};

static void print_baselines(const json_t *baselines)
{
    if (!json_is_object(baselines)) return;
    printf("counting   unigram %.2f  bigram %.2f  trigram %.2f  (held-out loss to beat)\n",
           field_number(baselines, "unigram", -1), field_number(baselines, "bigram", -1),
           field_number(baselines, "trigram", -1));
    fflush(stdout);
}

static void print_reading(const json_t *plan)
{
    char tokens[TEXT_SIZE], time[TEXT_SIZE], text[256];
    const double share = field_number(plan, "read_share", 0), epochs = field_number(plan, "epochs", 0);
    if (share <= 0) return;
    const int size =
        snprintf(text, sizeof text, "%s tokens: ", text_count(tokens, field_number(plan, "read_tokens", 0)));
    char *rest = text + size;
    const size_t room = sizeof text - (size_t)size;
    if (epochs > 0)
        snprintf(rest, room, "%.0f epoch%s of %sthe data", epochs, epochs == 1 ? "" : "s",
                 json_is_object(json_object_get(plan, "long_rows")) ? "" : "all ");
    else if (share >= 0.995)
        snprintf(rest, room, "%.1f times the data", share);
    else
        snprintf(rest, room, "%.*f %% of the data; all of it%s takes about %s", share < 0.001 ? 3 : share < 0.1,
                 100 * share, field_text(plan, "private", NULL) ? "" : " (--epochs 1)",
                 text_seconds(time, field_number(plan, "epoch_s", 0)));
    output_wrapped(stdout, 11, "reads      ", text);
}

static void print_rows(const json_t *plan)
{
    char text[256];
    const json_t *rows = json_object_get(plan, "long_rows");
    snprintf(text, sizeof text,
             "%.0f of %.0f rows exceed the context of %.0f tokens: their answers are learned without the row's "
             "beginning. --context %.0f has room for the longest",
             field_number(rows, "count", 0), field_number(rows, "rows", 0), field_number(rows, "context", 0),
             field_number(rows, "longest", 0));
    if (json_is_object(rows)) output_wrapped(stdout, 11, "too long   ", text);
    if (field_true(plan, "labels")) printf("answers    as --test scores them: the likeliest, without a search\n");
}

static void print_seed(const json_t *off)
{
    static const char *const words[][2] = {{"fields", "reading labels, contexts and headings in the data"},
                                           {"lesson", "the method for short texts"},
                                           {"general", "protecting general answers"},
                                           {"packing", "packing rows"},
                                           {"lesson-q8", "the faster profile lesson-q8"},
                                           {"repro-int8", "the faster profile repro-int8"},
                                           {"muon", "the optimizer Muon"}};
    char text[512] = "turned off ";
    const json_t *name;
    size_t i, size = strlen(text);
    const size_t lead = size;
    if (!json_array_size(off)) return;
    for (size_t k = 0; k < sizeof words / sizeof *words; k++) {
        bool named = false;
        json_array_foreach(off, i, name) named |= json_is_string(name) && !strcmp(json_string_value(name), words[k][0]);
        if (named)
            size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", size > lead ? ", " : "", words[k][1]);
    }
    snprintf(text + size, sizeof text - size, "%swhat depends on the peers' speed",
             size > lead ? " (--keep-defaults turns that on), and " : "");
    output_wrapped(stdout, 11, "seed       ", text);
}

static void print_line(const json_t *plan)
{
    char bytes[TEXT_SIZE];
    const json_t *line = json_object_get(plan, "line");
    if (!json_is_object(line) || field_number(plan, "peers", 1) < 2) return;
    printf("sends      %s a peer and round, updates in %.0f bits\n",
           text_bytes(bytes, field_number(line, "round_bytes", 0)), field_number(line, "bits", 0));
    if (field_number(plan, "sparse_bytes", 0) > 0)
        printf("           on slow connections: sparse updates, %s\n",
               text_bytes(bytes, field_number(plan, "sparse_bytes", 0)));
    if (field_number(line, "steps_most", 0) > field_number(plan, "inner_steps", 0))
        printf("           on slow connections: fewer rounds, of up to about %.0f steps\n",
               field_number(line, "steps_most", 0));
}

static const char *shared_host_note(const json_t *speedup)
{
    return field_true(speedup, "shared_host") ? "; less where peers share cores" : "";
}

static void print_speedup_plan(const json_t *speedup)
{
    char text[320], lines[64] = "", alone[96] = "";
    const double times = field_number(speedup, "times", 0), mbits = field_number(speedup, "bits_per_s", 0) / 1e6;
    const double even_mbits = field_number(speedup, "alone_below_bits_per_s", 0) / 1e6;
    if (!json_is_object(speedup)) return;
    if (mbits > 0) snprintf(lines, sizeof lines, " and send %.*f Mbit/s", mbits < 10, mbits);
    if (times < 1)
        snprintf(alone, sizeof alone, ". This peer alone would be quicker");
    else if (even_mbits > 0)
        snprintf(alone, sizeof alone, ". It is quicker alone below %.*f Mbit/s", even_mbits < 10, even_mbits);
    snprintf(text, sizeof text, "%s %.*f times as soon as this peer alone, if all are as fast%s%s%s",
             mbits > 0 ? "about" : "at most", 1 + (times < 1) + (times < 0.1), times, lines, shared_host_note(speedup),
             alone);
    output_wrapped(stdout, 11, "speed-up   ", text);
}

bool follow_describe_speedup(char *text, size_t size, const json_t *run)
{
    const json_t *speedup = json_object_get(run, "speedup");
    const bool counts_rows = json_is_object(json_object_get(run, "program"));
    const double times = field_number(speedup, "times", 0);
    const char *fastest = field_text(speedup, "fastest", "?");
    if (times >= 1)
        snprintf(text, size, "together %.1f times %s as %s alone, the fastest peer%s", times,
                 counts_rows ? "as many rows a second" : "as soon", fastest, shared_host_note(speedup));
    else if (times > 0)
        snprintf(text, size, "%s alone would be quicker: together they take %.1f times as long", fastest, 1 / times);
    return times > 0;
}

static void print_data_plan(const json_t *plan)
{
    char kept[TEXT_SIZE];
    const json_t *shards = json_object_get(plan, "shards");
    if (field_text(plan, "source", NULL) || field_text(plan, "licence", NULL))
        printf("source     %s; licence: %s\n", field_text(plan, "source", "not stated"),
               field_text(plan, "licence", "not stated"));
    if (json_is_object(shards))
        printf("shards     %.0f, which the peer that has read them must serve; the others keep %s\n",
               field_number(shards, "count", 0), text_bytes(kept, field_number(shards, "kept_bytes", 0)));
}

static void print_test_plan(const json_t *test)
{
    const double rows = field_number(test, "rows", 0), in_data = field_number(test, "in_data", 0);
    if (!json_is_object(test)) return;
    printf("test       %.0f row%s%s\n", rows, rows == 1 ? "" : "s",
           field_true(test, "at_home") ? ", scored on this peer alone" : "");
    if (in_data > 0)
        printf("           %.0f of them %s in the data, too: no test of what is new\n", in_data,
               in_data == 1 ? "is" : "are");
}

bool follow_describe_test(char *text, size_t size, const json_t *test)
{
    const double rows = field_number(test, "rows", 1), right = field_number(test, "right", -1),
                 before = field_number(test, "before", -1);
    const double in_data = field_number(test, "in_data", 0), unfit = field_number(test, "unfit", 0);
    const char *failure = field_text(test, "failure", NULL);
    FILE *out = fmemopen(text, size, "w");
    if (!out) return false;
    if (right >= 0)
        fprintf(out, "%.0f of %.0f rows right (%.1f %%) in round %.0f", right, rows, 100 * right / rows,
                field_number(test, "round", 0));
    if (before >= 0 && right >= 0) fprintf(out, ", %.0f before (%.1f %%)", before, 100 * before / rows);
    if (before >= 0 && right < 0)
        fprintf(out, "%.0f of %.0f rows right before (%.1f %%)", before, rows, 100 * before / rows);
    if (right >= 0 && in_data > 0)
        fprintf(out, "; %.0f of the rows %s in the data, too", in_data, in_data == 1 ? "is" : "are");
    if (unfit > 0) fprintf(out, "; %.0f too long for the model, or refused by its template", unfit);
    if (failure) fprintf(out, "%snot scored: %s", right >= 0 || before >= 0 ? "; " : "", failure);
    fclose(out);
    return right >= 0 || before >= 0 || failure;
}

static void print_test(const struct output *out, const json_t *test)
{
    char text[512];
    if (!follow_describe_test(text, sizeof text, test)) return;
    printf("%s", output_tint(out, TINT_BOLD));
    output_wrapped(stdout, 8, "  test  ", text);
    printf("%s", output_plain(out));
    fflush(stdout);
}

void follow_print_plan(const struct output *out, const json_t *plan)
{
    char bytes[TEXT_SIZE], held[TEXT_SIZE], parameters[TEXT_SIZE], memory[TEXT_SIZE];
    if (field_text(plan, "run", NULL))
        printf("run        %s%.8s%s\n", output_tint(out, TINT_BOLD), field_text(plan, "run", ""), output_plain(out));
    const bool taught = field_text(plan, "base", NULL) != NULL;
    const char *own = field_text(plan, "private", NULL);
    if (own) printf("private    each peer learns from its own text called '%s', which stays there\n", own);
    const char *data = field_text(plan, "data", own ? "here" : "new");
    if (taught)
        printf("data       %.8s  %s tokens to train on, %s held out\n", data,
               text_count(bytes, field_number(plan, "tokens", 0)),
               text_count(held, field_number(plan, "held_out_tokens", 0)));
    else
        printf("data       %.8s  %s to train on, %s held out\n", data,
               text_bytes(bytes, field_number(plan, "bytes", 0)),
               text_bytes(held, field_number(plan, "held_out_bytes", 0)));
    print_data_plan(plan);
    print_test_plan(json_object_get(plan, "test"));
    const json_t *general = json_object_get(plan, "general");
    if (json_is_object(general))
        printf("keeps      what it knew: %.0f of its own answers to general questions %s\n",
               field_number(general, "answers", 0), field_true(plan, "retention") ? "are protected" : "are mixed in");
    printf("model      %s, %s%s parameters, %s of memory a peer\n", field_text(plan, "model", "?"),
           field_true(plan, "adapter") ? "an adapter of " : "",
           text_count(parameters, field_number(plan, "parameters", 0)),
           text_bytes(memory, field_number(plan, "memory_bytes", 0)));
    if (field_text(plan, "profile", NULL))
        printf("profile    %s%s\n", field_text(plan, "profile", ""),
               strcmp(field_text(plan, "optimizer", ""), "muon") == 0 ? ", with Muon" : "");
    double peers = field_number(plan, "peers", 1);
    char time[TEXT_SIZE];
    const double time_s = field_number(plan, "time_s", 0), rounds = field_number(plan, "rounds", 0);
    const double expected_s = taught && time_s <= 0 ? field_number(plan, "expected_s", 0) : 0;
    printf("plan       %s%.0f round%s of %.0f steps on %.0f peer%s%s%s\n", time_s > 0 ? "about " : "", rounds,
           rounds == 1 ? "" : "s", field_number(plan, "inner_steps", 0), peers, peers == 1 ? "" : "s",
           time_s > 0 ? ", for " : "", time_s > 0 ? text_seconds(time, time_s) : "");
    const bool fixed = field_number(plan, "epochs", 0) > 0;
    if (expected_s > 0)
        printf("time       about %s%s\n", text_seconds(time, expected_s),
               fixed || field_true(plan, "blank") ? "" : ", less if it learns faster");
    print_reading(plan);
    print_rows(plan);
    print_line(plan);
    print_speedup_plan(json_object_get(plan, "speedup"));
    print_seed(json_object_get(plan, "seed_turned_off"));
    const json_t *sent = json_object_get(plan, "sent_bytes");
    if (json_is_integer(sent))
        printf("trust      %.0f of them may lie; each sends %s in a round\n", field_number(plan, "may_lie", 0),
               text_bytes(bytes, (double)json_integer_value(sent)));
    if (field_number(plan, "places", 0) > 0)
        printf("warning    only %s can train this model: its sums are too large to travel among more\n",
               text_things(bytes, field_number(plan, "places", 0), "peer"));
    print_baselines(json_object_get(plan, "baselines"));
    fflush(stdout);
}

// Of a model that exists, held-out loss is told in bits a byte, with -v: what it answers tells people more.
static bool is_taught(const json_t *round)
{
    return json_object_get(round, "first_bits") != NULL;
}

static bool shows_loss(const struct output *out, const json_t *round)
{
    return out->verbose || !is_taught(round);
}

static void print_heading(const struct output *out, const json_t *round)
{
    const bool by_script = json_object_get(round, "program") != NULL;
    char loss[32] = "";
    if (shows_loss(out, round)) snprintf(loss, sizeof loss, "  %8s", is_taught(round) ? "BITS/B" : "VAL LOSS");
    printf("%s%6s  %7s%s  %8s  %7s  %5s  %9s  %7s%s\n", output_tint(out, TINT_DIM), "ROUND", "LOSS", loss,
           by_script ? "ROWS" : "TOKENS", by_script ? "ROWS/S" : "TOK/S", "PEERS", "SENT", "ETA", output_plain(out));
}

// Said once, and again when others do.
static void print_resting(const json_t *round, struct printed *printed)
{
    char text[sizeof printed->resting], line[sizeof text + 32];
    const bool any = client_list_resting(text, sizeof text, round);
    if (strcmp(text, printed->resting) == 0) return;
    memcpy(printed->resting, text, sizeof text);
    snprintf(line, sizeof line, "%s%s", any ? "continues without resting members: " : "no member rests any longer",
             text);
    output_wrapped(stdout, 8, "        ", line);
}

// Said once, since all later rounds differ, too.
static void print_missed(const json_t *round, struct printed *printed)
{
    const json_t *names = json_object_get(round, "missed");
    if (printed->missed || json_array_size(names) == 0) return;
    char line[256];
    snprintf(line, sizeof line,
             "%s%s missed this round, so the parameters differ from those of other runs with this seed",
             json_string_value(json_array_get(names, 0)), json_array_size(names) > 1 ? " and others" : "");
    output_wrapped(stdout, 8, "        ", line);
    printed->missed = true;
}

// Said when the next round has a quarter more or fewer steps.
static void print_steps(const json_t *round)
{
    const double steps = field_number(round, "steps", 0), next = field_number(round, "next_steps", 0);
    const double send_s = field_number(round, "send_s", 0), step_s = field_number(round, "step_s", 0);
    if (json_object_get(round, "program")) return;  // its steps change with every round
    if (steps <= 0 || next <= 0 || send_s <= 0 || (4 * next < 5 * steps && 4 * next > 3 * steps)) return;
    printf("%6s  %.0f steps a round from here: a step takes %.2f s, sending %.1f s (%.0f %%)\n", "", next, step_s,
           send_s, 100 * send_s / (send_s + next * step_s));
}

static void print_sparse(const json_t *round)
{
    const bool next = field_true(round, "next_sparse");
    if (next == field_true(round, "sparse") || field_number(round, "next_steps", 0) <= 0) return;
    printf("%6s  %s\n", "", next ? "sparse updates from here, since bandwidth is low" : "dense updates from here");
}

// Said once it is measured, and again when it has doubled or halved.
static void print_speedup(const json_t *round, struct printed *printed)
{
    char text[256];
    const double times = field_number(json_object_get(round, "speedup"), "times", 0);
    const bool is_news = times > 2 * printed->speedup || 2 * times < printed->speedup;
    if (!is_news || !follow_describe_speedup(text, sizeof text, round)) return;
    printed->speedup = times;
    output_wrapped(stdout, 8, "        ", text);
}

static void print_round(const struct output *out, const json_t *round, struct printed *printed)
{
    char loss[TEXT_SIZE], val_loss[TEXT_SIZE], tokens[TEXT_SIZE], rate[TEXT_SIZE], sent[TEXT_SIZE], eta[TEXT_SIZE];
    double val = field_number(round, is_taught(round) ? "val_bits" : "val_loss", -1);
    if (is_taught(round) && field_number(round, "round", 0) == 0) {
        if (!out->verbose) return;
        printf("%6s  %7s  %s%8s%s  held-out text, bits a byte\n", "before", "", output_tint(out, TINT_BOLD),
               text_loss(val_loss, val), output_plain(out));
        fflush(stdout);
        return;
    }
    printf("%6.0f  %7s", field_number(round, "round", 0), text_loss(loss, field_number(round, "loss", -1)));
    if (shows_loss(out, round))
        printf("  %s%8s%s", output_tint(out, val >= 0 ? TINT_BOLD : TINT_NONE), text_loss(val_loss, val),
               output_plain(out));
    printf("  %8s  %7s  %5.0f  %9s  %7s\n", text_count(tokens, field_number(round, "tokens", 0)),
           text_count(rate, field_number(round, "tokens_per_s", 0)), field_number(round, "peers", 0),
           text_bytes(sent, field_number(round, "bytes_sent", 0)), text_seconds(eta, field_number(round, "eta_s", -1)));
    const json_t *name;
    size_t i;
    json_array_foreach(json_object_get(round, "late"), i, name) printf(
        "%6s  %s's update was not there when the round closed, and doesn't count\n", "", json_string_value(name));
    print_missed(round, printed);
    print_sparse(round);
    print_steps(round);
    print_speedup(round, printed);
    print_resting(round, printed);
    fflush(stdout);
}

static void print_slower(const struct output *out, const json_t *slower)
{
    char time[TEXT_SIZE];
    const double rounds = field_number(slower, "rounds", 0);
    printf("%sslower%s     a round takes %s here by now: ", output_tint(out, TINT_WARN), output_plain(out),
           text_seconds(time, field_number(slower, "round_s", 0)));
    if (rounds < 1)
        printf("the time ends within the first one\n");
    else
        printf("about %.0f, not %.0f, fit into the time\n", rounds, field_number(slower, "planned", 0));
    fflush(stdout);
}

// Of this peer's part of the held-out text.
static void print_learned(const json_t *learned)
{
    char text[512], lead[32];
    const double answers = field_number(learned, "answers", 0);
    const int size =
        snprintf(text, sizeof text, "%.0f of %.0f held-out answer%s %s likelier than before",
                 field_number(learned, "likelier", 0), answers, answers == 1 ? "" : "s", answers == 1 ? "is" : "are");
    if (field_text(learned, "most", "")[0])
        snprintf(text + size, sizeof text - (size_t)size, ", most of all: %s", field_text(learned, "most", ""));
    snprintf(lead, sizeof lead, "%6.0f  ", field_number(learned, "round", 0));
    output_wrapped(stdout, 8, lead, text);
    fflush(stdout);
}

// Which test questions it answers, and what it still knows.
static void print_tested(const struct output *out, const json_t *tested)
{
    const double questions = field_number(tested, "questions", 0), general = field_number(tested, "general", 0);
    printf("%6.0f  %s", field_number(tested, "round", 0), output_tint(out, TINT_BOLD));
    if (questions > 0)
        printf("answers %.0f of your %.0f test questions, %.0f before%s", field_number(tested, "right", 0), questions,
               field_number(tested, "before", 0), general > 0 ? ";\n        " : "");
    if (general > 0)
        printf("%s%.0f of %.0f %s as before", questions > 0 ? "" : "answers ", field_number(tested, "general_right", 0),
               general, questions > 0 ? "others" : "general questions");
    printf("%s\n", output_plain(out));
    fflush(stdout);
}

// The model's current answer to the sample prompt.
static void print_asked(const struct output *out, const json_t *asked)
{
    const json_t *item;
    size_t i;
    const double round = field_number(asked, "round", 0);
    json_array_foreach(json_object_get(asked, "answers"), i, item)
    {
        char lead[32], text[8192];
        const char *answer = field_text(item, "answer", NULL);
        if (i == 0 && round > 0)
            snprintf(lead, sizeof lead, "%6.0f  ", round);
        else
            snprintf(lead, sizeof lead, "%6s  ", i == 0 ? "before" : "");
        output_wrapped(stdout, 8, lead, field_text(item, "question", ""));
        snprintf(text, sizeof text, "%s%s",
                 !answer   ? "(no answer)"
                 : *answer ? answer
                           : "(nothing)",
                 field_true(item, "cut") ? " .." : "");
        printf("%s", output_tint(out, TINT_BOLD));
        output_wrapped(stdout, 10, "          ", text);
        printf("%s", output_plain(out));
    }
    fflush(stdout);
}

bool follow_print_wrong_work(FILE *to, const char *lead, const json_t *report)
{
    char text[1024];
    const json_t *wrong_work = json_object_get(report, "wrong_work");
    if (!json_is_object(wrong_work)) return false;
    snprintf(text, sizeof text, "%s; %s.", field_text(wrong_work, "message", ""), field_text(wrong_work, "remedy", ""));
    output_wrapped(to, (unsigned)strlen(lead), lead, text);
    fflush(to);
    return true;
}

static void print_end(const struct output *out, const json_t *end)
{
    const char *state = field_text(end, "state", "?");
    char loss[TEXT_SIZE], before[TEXT_SIZE];
    const double first = field_number(end, "first_bits", -1);
    const json_t *tested = json_object_get(end, "tested"), *test = json_object_get(end, "test");
    const bool quiet = first >= 0 && !out->verbose;
    printf("%s%s%s after round %.0f%s", output_tint(out, strcmp(state, "done") == 0 ? TINT_GOOD : TINT_WARN), state,
           output_plain(out), field_number(end, "round", 0), quiet ? "\n" : ", ");
    if (quiet)
        ;
    else if (first >= 0)
        printf("%s bits a byte of held-out text, %s before\n", text_loss(loss, field_number(end, "val_bits", -1)),
               text_loss(before, first));
    else
        printf("held-out loss %s, parameters %.16s\n", text_loss(loss, field_number(end, "val_loss", -1)),
               field_text(end, "params_hash", "-"));
    if (strcmp(state, "done") == 0) print_test(out, test);
    if (strcmp(state, "done") == 0 && first >= 0 && field_number(tested, "questions", 0) == 0 && !json_is_object(test))
        printf("        no question tested what it learned; docs/models.md says when one does\n");
    const json_t *failure = json_object_get(end, "failure");
    char why[512];
    client_describe_wait(out, why, sizeof why, failure);
    if (json_is_object(failure)) output_wrapped(stdout, 8, "failed: ", why);
    fflush(stdout);
    if (follow_print_wrong_work(stderr, "mycel: ", end)) return;
    if (strcmp(state, "done") == 0 && first >= 0)
        output_note(out, "\nNext:\n  mycel chat --model %.8s\n  mycel model export %.8s --as gguf -o model.gguf",
                    field_text(end, "run", ""), field_text(end, "run", ""));
    else if (strcmp(state, "done") == 0 && json_object_get(end, "program"))
        output_note(out, "\nIts script fetches the result when you run it again.");
    else if (strcmp(state, "done") == 0)
        output_note(out, "\nNext:\n  mycel generate --run %.8s --prompt 'To be'\n  mycel runs verify %.8s",
                    field_text(end, "run", ""), field_text(end, "run", ""));
}

static void remember_run(char run[65], const json_t *answer)
{
    const json_t *plan = json_object_get(answer, "plan");
    const char *id = field_text(json_is_object(plan) ? plan : answer, "run", NULL);
    if (id) snprintf(run, 65, "%s", id);
}

static void print_answer(const struct output *out, const json_t *answer, bool last, bool detach,
                         struct printed *printed)
{
    const json_t *plan = json_object_get(answer, "plan");
    if (json_is_object(plan))
        follow_print_plan(out, plan);
    else if (last && detach) {
        output_note(out, "The run continues; 'mycel runs watch %.8s' follows it.", field_text(answer, "run", ""));
        printf("%s\n", field_text(answer, "run", ""));
    } else if (last)
        print_end(out, answer);
    else if (json_object_get(answer, "wrong_work"))
        (void)follow_print_wrong_work(stdout, " wrong  ", answer);
    else if (json_object_get(answer, "learned") && !json_object_get(answer, "state")) {
        if (out->verbose) print_learned(json_object_get(answer, "learned"));
    } else if (json_object_get(answer, "tested") && !json_object_get(answer, "state")) {
        print_tested(out, json_object_get(answer, "tested"));
    } else if (json_object_get(answer, "test")) {
        const json_t *test = json_object_get(answer, "test");
        if (strcmp(field_text(test, "stage", ""), "over") != 0) print_test(out, test);  // else the end says it
    } else if (json_object_get(answer, "slower"))
        print_slower(out, json_object_get(answer, "slower"));
    else if (json_object_get(answer, "asked") && !json_object_get(answer, "state"))
        print_asked(out, json_object_get(answer, "asked"));
    else if (json_object_get(answer, "loss") || is_taught(answer)) {
        const bool hidden = is_taught(answer) && !out->verbose && field_number(answer, "round", 0) == 0;
        if (!hidden && printed->rows++ % HEADING_EVERY == 0) print_heading(out, answer);
        print_round(out, answer, printed);
    } else if (json_object_get(answer, "baselines")) {
        print_baselines(json_object_get(answer, "baselines"));
        printed->rows = 0;
    }
}

bool follow_shows_bar(const struct output *out)
{
    return out->progress && !out->json && isatty(STDOUT_FILENO);
}

// One line that the next one overwrites, so it is cut at the terminal's width.
static void print_bar(const json_t *steps)
{
    char bar[BAR_WIDTH + 1] = "", line[160], speed[96] = "", rate[TEXT_SIZE], left[TEXT_SIZE];
    const double taken = field_number(steps, "taken", 0), all = field_number(steps, "all", 1);
    for (int i = 0; i < BAR_WIDTH; i++) bar[i] = (i + 1) * all <= taken * BAR_WIDTH ? '#' : '.';
    if (field_number(steps, "tokens_per_s", 0) > 0)
        snprintf(speed, sizeof speed, ", %s tokens/s, %s left",
                 text_count(rate, field_number(steps, "tokens_per_s", 0)),
                 text_seconds(left, field_number(steps, "left_s", 0)));
    snprintf(line, sizeof line, "%6.0f  [%s] %.0f/%.0f steps%s", field_number(steps, "round", 0), bar, taken, all,
             speed);
    if (field_true(steps, "audit")) memcpy(line, " audit", 6);
    fprintf(stderr, "\r%.*s\033[K", (int)output_columns() - 1, line);
}

int follow_run(struct client *c, bool detach, char run[65])
{
    const struct output *out = &c->call->out;
    int status = 0, final = 0;
    struct printed printed = {0};
    run[0] = '\0';
    for (bool last = false; status == 0 && !last;) {
        json_t *answer;
        status = client_next(c, -1, &answer, &last, &final);
        const json_t *steps = last ? NULL : json_object_get(answer, "progress");
        if (c->shows_bar && !json_is_object(steps)) output_progress_end(out);
        c->shows_bar = json_is_object(steps);
        if (c->shows_bar) print_bar(steps);
        if (!answer) break;
        if (!out->json) client_make_safe(answer);
        remember_run(run, answer);
        // Detached, --json is one object: the run.
        if (!out->json)
            print_answer(out, answer, last, detach, &printed);
        else if (last || !detach)
            output_json(json_incref(answer));
        json_decref(answer);
    }
    if (status == core_error_exit(CORE_ERR_INTERRUPTED)) {
        if (run[0])
            output_note(out,
                        "\n"
                        "The run continues without this window; 'mycel runs watch %.8s' follows it again, "
                        "'mycel runs cancel %.8s' ends it.",
                        run, run);
        else
            output_note(out, "\nInterrupted before the run began.");
    }
    return status ? status : final;
}
