// council: proposals, votes and results.
#include "tools/council.h"

#include <stdarg.h>
#include <string.h>

#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/public_plan_text.h"

enum { VOTERS_SIZE = 64 * 66, INDENT = 10 };

// "anna, ben", or `otherwise` if there are none. `vote`: members that voted so; NULL: only names.
static void join_names(const json_t *list, const char *vote, const char *otherwise, char out[VOTERS_SIZE])
{
    size_t i, used = 0;
    json_t *v;
    snprintf(out, VOTERS_SIZE, "%s", otherwise);
    json_array_foreach(list, i, v)
    {
        if (vote && strcmp(field_text(v, "vote", ""), vote) != 0) continue;
        const char *name = vote ? field_text(v, "name", "?") : json_string_value(v);
        const int n = snprintf(out + used, VOTERS_SIZE - used, "%s%s", used ? ", " : "", name ? name : "?");
        if (n < 0 || used + (size_t)n >= VOTERS_SIZE) return;
        used += (size_t)n;
    }
}

void proposal_what(const json_t *p, char out[PROPOSAL_WHAT_SIZE])
{
    const char *act = field_text(p, "act", ""), *name = field_text(p, "name", "");
    const json_t *joins = json_object_get(p, "joins");
    if (strcmp(act, "adopt") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "adopt %.8s as %s", field_text(p, "object", ""), name);
    else if (strcmp(act, "drop") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "free the name %s", name);
    else if (strcmp(act, "shut-out") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "shut %s out (%.8s)", name, field_text(p, "member", ""));
    else if (strcmp(act, "sponsor") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "make %s a sponsor (%.8s)", name, field_text(p, "member", ""));
    else if (strcmp(act, "unsponsor") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "make %s a plain member, no sponsor (%.8s)", name,
                 field_text(p, "member", ""));
    else if (strcmp(act, "admit") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "admit %s%s", name,
                 json_is_true(json_object_get(p, "sponsor")) ? " as a sponsor" : "");
    else if (strcmp(act, "trust") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "%s what is decided about members",
                 json_is_true(json_object_get(p, "signs")) ? "sign" : "sign no longer");
    else if (strcmp(act, "honest") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "count on %.0f honest guests in run %.8s%s%s", field_number(p, "honest", 0),
                 field_text(p, "run", ""), *name ? " " : "", name);
    else if (strcmp(act, "rounds") == 0)
        (void)snprintf(out, PROPOSAL_WHAT_SIZE, "train run %.8s%s%s for %.0f rounds in all", field_text(p, "run", ""),
                       *name ? " " : "", name, field_number(p, "rounds", 0));
    else if (strcmp(act, "deadline") == 0)
        (void)snprintf(out, PROPOSAL_WHAT_SIZE, "give each round of run %.8s%s%s %.0f s", field_text(p, "run", ""),
                       *name ? " " : "", name, field_number(p, "deadline_s", 0));
    else if (strcmp(act, "vouch") == 0)
        (void)snprintf(out, PROPOSAL_WHAT_SIZE, "change the vouches for these guests");
    else if (strcmp(act, "mirrors") == 0)
        (void)snprintf(out, PROPOSAL_WHAT_SIZE, "let guests fetch from %s",
                       json_array_size(json_object_get(p, "mirrors")) ? "these mirrors" : "no mirror");
    else if (strcmp(act, "back") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "go back to before round %.0f of run %.8s%s%s", field_number(p, "round", 0),
                 field_text(p, "run", ""), *name ? " " : "", name);
    else if (strcmp(act, "replace") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "replace steward %s (%.8s) by %s (%.8s)", name, field_text(p, "member", ""),
                 field_text(joins, "name", ""), field_text(joins, "id", ""));
    else if (strcmp(act, "change") == 0)
        snprintf(out, PROPOSAL_WHAT_SIZE, "let run %.8s go on with other settings%s%s", field_text(p, "run", ""),
                 *name ? ", as " : "", name);
    else
        snprintf(out, PROPOSAL_WHAT_SIZE, "%s run %.8s%s%s", act, field_text(p, "run", ""), *name ? " " : "", name);
}

__attribute__((format(printf, 1, 2))) static void print_more(const char *format, ...)
{
    char text[2 * VOTERS_SIZE + 80];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    output_wrapped(stdout, INDENT, "          ", text);
}

// The details that stewards must know before they vote.
static void print_public(const json_t *p)
{
    const json_t *plan = json_object_get(p, "plan");
    char addresses[VOTERS_SIZE];
    const json_t *guests = json_object_get(p, "guests");
    if (plan && strcmp(field_text(p, "outcome", ""), "open") == 0) public_plan_print(stdout, plan);
    for (size_t i = 0; i < json_array_size(guests); i++)
        print_more("%s: %s", field_text(json_array_get(guests, i), "owner", "no vouch"),
                   field_text(json_array_get(guests, i), "id", ""));
    join_names(json_object_get(p, "mirrors"), NULL, "", addresses);
    if (*addresses) print_more("%s", addresses);
    join_names(json_object_get(json_object_get(p, "joins"), "addresses"), NULL, "", addresses);
    if (*addresses) print_more("the newcomer is at %s", addresses);
    if (field_text(p, "waits_for_run", NULL))
        print_more("it takes effect once run %.8s has taken over the earlier replacements, one a round",
                   field_text(p, "waits_for_run", ""));
    if (field_text(p, "fault", NULL)) print_more("it can't be carried out: %s", field_text(p, "fault", ""));
}

static void print_one(const json_t *p, const struct output *out)
{
    char what[PROPOSAL_WHAT_SIZE], text[PROPOSAL_WHAT_SIZE + 40], lead[16], yes[VOTERS_SIZE], no[VOTERS_SIZE];
    const json_t *voters = json_object_get(p, "voters");
    const char *outcome = field_text(p, "outcome", "?");
    const enum tint tint = strcmp(outcome, "adopted") == 0 ? TINT_GOOD
                           : strcmp(outcome, "open") == 0  ? TINT_WARN
                                                           : TINT_DIM;
    proposal_what(p, what);
    snprintf(lead, sizeof lead, "%.8s  ", field_text(p, "id", ""));
    snprintf(text, sizeof text, "%s%.8s%s  %s", output_tint(out, tint), outcome, output_plain(out), what);
    output_wrapped(stdout, INDENT, lead, text);
    join_names(json_object_get(p, "stay"), NULL, "", yes);
    join_names(json_object_get(p, "leave"), NULL, "", no);
    if (*yes) print_more("it invited, and they stay: %s", yes);
    if (*no) print_more("it invited, and they leave: %s", no);
    print_public(p);
    print_more("by %s, until %s", field_text(p, "by", "?"), field_text(p, "closes", "?"));
    join_names(voters, "yes", "-", yes);
    join_names(voters, "no", "-", no);
    if (json_object_get(p, "needs"))
        print_more("yes: %s; no: %s; it takes %.0f of %zu", yes, no, field_number(p, "needs", 0),
                   json_array_size(voters));
    else if (json_array_size(voters))
        print_more("yes: %s; no: %s; %zu may vote", yes, no, json_array_size(voters));
    if (field_text(p, "waits_for", NULL))
        print_more("%sit waits for %s, who is away", strcmp(outcome, "open") == 0 ? "once adopted " : "",
                   field_text(p, "waits_for", ""));
    if (*field_text(p, "remedy", "")) print_more("%s", field_text(p, "remedy", ""));
    if (field_text(p, "join", NULL)) printf("          there: %s\n", field_text(p, "join", ""));
}

static void text_days(char out[TEXT_SIZE], double seconds)
{
    enum { DAY_S = 86400 };
    if (seconds < 2 * DAY_S)
        text_seconds(out, seconds);
    else
        snprintf(out, TEXT_SIZE, "%.0f days", seconds / DAY_S);
}

// Warning for a mesh without heirs.
static void print_no_heirs(const json_t *o, const struct output *out)
{
    const char *founder = field_true(o, "self") ? "this peer" : field_text(o, "founder", "?");
    const double away_s = field_number(o, "away_s", 0);
    char away[TEXT_SIZE];
    text_days(away, away_s);
    if (field_number(o, "sponsors", 0) > 0)
        output_note(out, "If %s is lost, its sponsors can still invite others, but there will be no new sponsors.",
                    founder);
    else if (away_s > 0)
        output_note(out, "%s has been away for %s. Nobody can join until it returns. If it is lost: docs/mesh.md",
                    founder, away);
    else
        output_note(out, "If %s is lost, nobody can join any more. %s", founder,
                    field_true(o, "self") ? "'mycel council heirs auto' changes that."
                                          : "On its peer: mycel council heirs auto");
}

int command_council_ls(struct call *call)
{
    json_t *answer, *p;
    size_t i;
    const int status = client_ask(call, "council_ls", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    json_array_foreach(json_object_get(answer, "proposals"), i, p) print_one(p, &call->out);
    if (i == 0) output_note(&call->out, "Nothing was proposed yet; 'mycel help council' tells what can be.");
    const double there = field_number(answer, "there", 0), quorum = field_number(answer, "quorum", 0);
    if (there < quorum)
        output_note(&call->out, "Nothing can be decided now: %.0f of %.0f members are there, and it takes %.0f.", there,
                    field_number(answer, "seats", 0), quorum);
    const json_t *heirs = json_object_get(answer, "heirs");
    const char *wish = field_text(heirs, "wish", "none");
    if (!json_array_size(json_object_get(heirs, "heirs")) && (!strcmp(wish, "unsaid") || !strcmp(wish, "named")))
        print_no_heirs(heirs, &call->out);
    json_decref(answer);
    return status;
}

int command_council_propose(struct call *call)
{
    const struct args *args = &call->args;
    json_t *answer, *fields = json_pack("{s:s, s:b}", "act", args->words[0], "anew", args_has(args, "anew"));
    if (args->word_count > 1) json_object_set_new(fields, "of", json_string(args->words[1]));
    uint64_t seconds;
    if (args->word_count > 2 && strcmp(args->words[0], "deadline") == 0 && args_read_duration(args->words[2], &seconds))
        json_object_set_new(fields, "to", json_sprintf("%llu", (unsigned long long)seconds));
    else if (args->word_count > 2)
        json_object_set_new(fields, "to", json_string(args->words[2]));
    if (args_has(args, "name")) json_object_set_new(fields, "name", json_string(args_text(args, "name", "")));
    if (args_has(args, "role")) json_object_set_new(fields, "role", json_string(args_text(args, "role", "")));
    if (args_has(args, "for"))
        json_object_set_new(fields, "lasts_s", json_integer((json_int_t)args_seconds(args, "for", 0)));
    const int status = client_ask(call, "council_propose", fields, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    const char *id = field_text(answer, "id", "");
    if (strcmp(field_text(answer, "outcome", ""), "waiting") == 0)
        output_note(&call->out, "%.8s waits until enough members are there to open it: 'mycel council ls'", id);
    else
        print_one(answer, &call->out);
    if (strcmp(field_text(answer, "act", ""), "trust") != 0)
        output_note(&call->out, "Next, on every peer: mycel council vote %.8s yes|no", id);
    json_decref(answer);
    return status;
}

int command_council_vote(struct call *call)
{
    const struct args *args = &call->args;
    json_t *answer;
    const int status = client_ask(call, "council_vote",
                                  json_pack("{s:s, s:s}", "id", args->words[0], "vote", args->words[1]), -1, &answer);
    if (!answer) return status;
    if (call->out.json)
        output_json(json_incref(answer));
    else
        print_one(answer, &call->out);
    json_decref(answer);
    return status;
}

// ---- heirs ----

static void print_heirs(const json_t *o, const struct output *out)
{
    char heirs[VOTERS_SIZE], holders[VOTERS_SIZE], away[TEXT_SIZE], wait[TEXT_SIZE];
    const char *founder = field_true(o, "self") ? "this peer" : field_text(o, "founder", "?");
    const double away_s = field_number(o, "away_s", 0);
    join_names(json_object_get(o, "heirs"), NULL, "", heirs);
    join_names(json_object_get(o, "holders"), NULL, "", holders);
    text_days(wait, field_number(o, "wait_s", 0));
    text_days(away, away_s);
    if (field_true(o, "open")) {
        printf("%s is lost: from now on, %s can invite others\n", founder, heirs);
        return;
    }
    if (!*heirs && strcmp(field_text(o, "wish", ""), "auto") == 0) {
        output_note(out, "No heirs yet: the first three members that %s lets in will be.", founder);
        return;
    }
    if (!*heirs) {
        print_no_heirs(o, out);
        return;
    }
    printf("After %s without %s these may let others in: %s\n", wait, founder, heirs);
    printf("It takes the word of %.0f of these: %s\n", field_number(o, "threshold", 0), holders);
    if (away_s > 0) printf("Now it is away for %s; %.0f miss it\n", away, field_number(o, "missing", 0));
}

int command_council_heirs(struct call *call)
{
    const struct args *args = &call->args;
    json_t *answer, *who = json_array();
    for (size_t i = 0; i < args->word_count; i++) json_array_append_new(who, json_string(args->words[i]));
    const int status = client_ask(call, "council_heirs", json_pack("{s:o}", "who", who), CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    print_heirs(answer, &call->out);
    json_decref(answer);
    return status;
}

int command_council_shut_out(struct call *call)
{
    json_t *answer;
    const int status = client_ask(call, "council_shut_out", json_pack("{s:s}", "member", call->args.words[0]),
                                  CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    printf("%s (%.8s) isn't a member any longer\n", field_text(answer, "name", ""), field_text(answer, "id", ""));
    if (field_true(answer, "cluster"))
        output_note(&call->out, "With the cluster file it can come back under a new key: 'mycel cluster rotate' ends "
                                "that file.");
    json_decref(answer);
    return status;
}
