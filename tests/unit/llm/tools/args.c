// The command line's parser over the real command table: what is accepted, what is refused, and what the refusal says.
#include "tools/cli/args.h"

#include <stdlib.h>
#include <string.h>

#include "core/quantity.h"
#include "unit_test.h"

#include "tools/cli/commands.h"
#include "tools/cli/examples.h"
#include "tools/cli/help.h"
#include "llm/tools/llm.h"

enum { ARGV_MAX = 16 };

// Parses "mycel " + line, split at single spaces. `storage` holds the words that the result points into.
static enum core_err parse(struct args *args, char storage[256], const char *line)
{
    char *argv[ARGV_MAX] = {"mycel"};
    int argc = 1;
    snprintf(storage, 256, "%s", line);
    for (char *rest = storage, *word; (word = strsep(&rest, " ")) && argc < ARGV_MAX;)
        if (word[0] != '\0') argv[argc++] = word;
    return args_parse(args, &command_table, argc, argv);
}

static void accepts(const char *line, const char *verb, const char *sub)
{
    struct args args;
    char storage[256];
    if (parse(&args, storage, line)) fail_msg("'%s' is refused: %s", line, args.error);
    assert_string_equal(args.command->verb, verb);
    if (sub)
        assert_string_equal(args.command->sub, sub);
    else
        assert_null(args.command->sub);
}

static void refuses(const char *line, const char *with)
{
    struct args args;
    char storage[256];
    if (parse(&args, storage, line) != CORE_ERR_USAGE) fail_msg("'%s' is accepted", line);
    if (!strstr(args.error, with)) fail_msg("'%s' is refused without '%s': %s", line, with, args.error);
}

static void words_may_begin_with_a_dash(void **state)
{
    struct args args;
    char storage[256];
    assert_int_equal(parse(&args, storage, "task logs --json 3f2a -- -q"), CORE_ERR_OK);
    assert_int_equal(args.word_count, 2);
    assert_string_equal(args.words[1], "-q");
    assert_false(args_has(&args, "quiet"));
    assert_int_equal(parse(&args, storage, "store put -- --"), CORE_ERR_OK);
    assert_string_equal(args.words[0], "--");
    refuses("status -- --json", "--json");
}

static void finds_verbs_and_sub_verbs(void **state)
{
    accepts("status", "status", NULL);
    accepts("--home /x status --json", "status", NULL);
    accepts("invite", "invite", NULL);
    accepts("invite --ttl 2h", "invite", NULL);
    accepts("invite ls", "invite", "ls");
    accepts("runs show ab", "runs", "show");
    accepts("lab up 4", "lab", "up");
    accepts("--json lab status", "lab", "status");
    accepts("lab hosts up 3 --rate 100mbit", "lab", "hosts up");
    accepts("--json lab hosts cut 3->5 --tag x", "lab", "hosts cut");
    accepts("lab hosts --help", "lab", "hosts");
    accepts("join -", "join", NULL);
    accepts("--help", "mycel", NULL);
    accepts("train --help", "train", NULL);
    accepts("--version", "mycel", NULL);
    accepts("-V", "mycel", NULL);
}

static void refuses_with_a_next_step(void **state)
{
    refuses("", "mycel help");
    refuses("statsu", "did you mean 'mycel status'");
    refuses("pers", "did you mean 'mycel peers'");
    refuses("stop", "did you mean 'mycel down'");
    refuses("start --detach", "did you mean 'mycel up'");
    refuses("runs stop x", "'mycel runs");
    refuses("up -d", "did you mean --detach");
    refuses("down -d", "has no option -d; 'mycel help down'");
    refuses("qqqqqqqq", "mycel help");
    refuses("runs shwo x", "did you mean 'mycel runs show'");
    refuses("lab", "mycel help lab");
    refuses("lab upp 4", "did you mean 'mycel lab up'");
    refuses("join", "needs TOKEN");
    refuses("join a b", "got an unexpected argument 'b'");
    refuses("train /dev/null", "did you mean --data /dev/null");
    refuses("train /no/such/file", "mycel help train");
    refuses("train --dtaa x", "did you mean --data");
    refuses("train --rounds", "needs a value");
    refuses("train --rounds 0", "whole number from 1");
    refuses("train --rounds 3x", "whole number from 1");
    refuses("train --rounds 1 --rounds 2", "given twice");
    refuses("train --json=yes", "takes no value");
    refuses("init m --fault-model lies", "not one of trusted");
    refuses("up --listen 6173", "HOST:PORT");
    refuses("up --listen ::1:6173", "HOST:PORT");
    refuses("up --advertise 2001:db8::5", "[2001:db8::7]:6173");
    refuses("invite --ttl soon", "not a duration");
    refuses("invite revoke caf\xe9", "isn't valid UTF-8");
    refuses("generate --prompt caf\xe9", "isn't valid UTF-8");
    accepts("train --data caf\xe9.txt", "train", NULL);
    accepts("doctor caf\xe9.tar", "doctor", NULL);
    accepts("store put caf\xe9.txt", "store", "put");
    refuses("train --inner-steps 4294967297", "1 to 4294967295");
    refuses("runs show ab --round 9223372036854775808", "is too large");
    accepts("sim --seed 18446744073709551615", "sim", NULL);
    refuses("lab run --peer 1", "command after --");
    refuses("lab hosts", "needs a subcommand");
    refuses("lab hosts upp", "did you mean 'mycel lab hosts up'");
    refuses("lab hosts up 3 --delay 20", "20ms, 500us or 1s");
    refuses("lab hosts up 3 --loss 101%", "0% to 100%");
    refuses("lab hosts up 3 --rate fast", "100mbit");
    refuses("status -qz", "has no option -qz");
}

// What a script hands over as "$RUN" when RUN was never set: whoever names nothing means nothing.
static void an_empty_name_is_none(void **state)
{
    for (size_t i = 0; i < command_table.count; i++) {
        const struct command *command = &command_table.commands[i];
        if (!command->run || command->max_words == 0) continue;
        char words[64];
        snprintf(words, sizeof words, "%s", command->sub ? command->sub : "");
        char *argv[ARGV_MAX] = {"mycel", (char *)(uintptr_t)command->verb};
        int argc = 2;
        for (char *rest = words, *word; command->sub && (word = strsep(&rest, " "));) argv[argc++] = word;
        for (unsigned k = 1; k < command->min_words; k++) argv[argc++] = "1";
        argv[argc++] = "";
        struct args args;
        if (args_parse(&args, &command_table, argc, argv) != CORE_ERR_USAGE)
            fail_msg("'%s %s' takes an empty word", command->verb, words);
        if (!strstr(args.error, "empty")) fail_msg("%s", args.error);
    }
}

static void verbs_not_built_are_unknown(void **state)
{
    refuses("paint", "unknown command 'paint'");
    refuses("up --tunnel 80", "has no option --tunnel");
}

static void values_are_read_whole(void **state)
{
    struct args args;
    char storage[256];
    assert_int_equal(parse(&args, storage, "train --data a.txt --rounds=7 --deadline 2m --seed 0 -qv"), CORE_ERR_OK);
    assert_string_equal(args_text(&args, "data", NULL), "a.txt");
    assert_int_equal(args_number(&args, "rounds", 1), 7);
    assert_int_equal(args_seconds(&args, "deadline", 1), 120);
    assert_int_equal(args_number(&args, "seed", 5), 0);
    assert_int_equal(args_number(&args, "inner-steps", 10), 10);
    assert_true(args_has(&args, "quiet") && args_has(&args, "verbose"));
    assert_int_equal(parse(&args, storage, "ping p2 -c 3"), CORE_ERR_OK);
    assert_int_equal(args_number(&args, "count", 4), 3);
    assert_int_equal(parse(&args, storage, "ping -c3 p2"), CORE_ERR_OK);
    assert_int_equal(args_number(&args, "count", 4), 3);
    assert_int_equal(parse(&args, storage, "up --advertise a:1 --advertise b:2"), CORE_ERR_OK);
    assert_string_equal(args_nth(&args, "advertise", 1), "b:2");
    assert_null(args_nth(&args, "advertise", 2));
}

static void the_rest_is_left_alone(void **state)
{
    struct args args;
    char storage[256];
    assert_int_equal(parse(&args, storage, "lab run --peer 2 -- ls --json -l"), CORE_ERR_OK);
    assert_int_equal(args.rest_count, 3);
    assert_string_equal(args.rest[1], "--json");
    assert_false(args_has(&args, "json"));
    assert_int_equal(args_number(&args, "peer", 1), 2);
}

static void numbers_and_times(void **state)
{
    uint64_t n;
    double real;
    unsigned port;
    assert_true(args_read_number("18446744073709551615", &n) && n == UINT64_MAX);
    assert_false(args_read_number("18446744073709551616", &n));
    assert_false(args_read_number("-1", &n));
    assert_false(args_read_number(" 1", &n));
    assert_true(args_read_duration("1d", &n) && n == 86400);
    assert_true(args_read_duration("90", &n) && n == 90);
    assert_true(args_read_duration("90 s", &n) && n == 90);
    assert_true(args_read_duration("1.5h", &n) && n == 5400);
    assert_true(args_read_duration("20min", &n) && n == 1200);
    assert_false(args_read_duration("90 ", &n));
    assert_false(args_read_duration("1.5.h", &n));
    assert_false(args_read_duration("1w", &n));
    assert_true(quantity_read_size("4G", &n) && n == 4ull << 30);
    assert_true(quantity_read_size("4 GiB", &n) && n == 4ull << 30);
    assert_true(quantity_read_size("4096m", &n) && n == 4ull << 30);
    assert_true(quantity_read_size("4gb", &n) && n == 4000000000);
    assert_false(quantity_read_size("4", &n));
    assert_false(quantity_read_size("99999999T", &n));
    assert_false(args_read_duration("99999999999d", &n));
    assert_true(args_read_real("0.8", &real) && real == 0.8);
    assert_false(args_read_real("nan", &real));
    assert_true(args_read_address("[::1]:80", &port) && port == 80);
    assert_false(args_read_address("host:70000", &port));
    assert_false(args_read_address(":80", &port));
}

// Each row of the table is reachable, and its flags do not clash with the common ones.
static void the_table_is_sound(void **state)
{
    for (size_t i = 0; i < command_table.count; i++) {
        const struct command *command = &command_table.commands[i];
        assert_true(command->min_words <= command->max_words && command->max_words <= ARGS_WORDS_MAX);
        assert_true(strlen(command->about) <= 64);
        for (size_t j = 0; j < command->flag_count; j++) {
            for (size_t k = 0; k < command_table.common_count; k++) {
                assert_string_not_equal(command->flags[j].name, command_table.common[k].name);
                if (command->flags[j].letter)
                    assert_int_not_equal(command->flags[j].letter, command_table.common[k].letter);
            }
            for (size_t k = 0; k < j; k++) assert_string_not_equal(command->flags[j].name, command->flags[k].name);
        }
    }
}

// The overview has each verb once, and its groups name nothing else.
static void every_verb_is_in_one_group(void **state)
{
    char *text = NULL, line[64];
    size_t size = 0, verbs = 0, named = 0;
    FILE *file = open_memstream(&text, &size);
    help_overview(file, &command_table);
    fclose(file);
    for (size_t i = 0; i < command_table.count; i++) {
        if (command_table.commands[i].sub) continue;
        snprintf(line, sizeof line, "\n  %s ", command_table.commands[i].verb);
        if (!strstr(text, line)) fail_msg("'%s' is in no group", command_table.commands[i].verb);
        verbs++;
    }
    for (size_t i = 0; i < command_table.group_count; i++)
        for (const char *at = command_table.groups[i].verbs; at; at = strchr(at + 1, ' ')) named++;
    assert_int_equal(named, verbs);
    free(text);
}

// Help fits a terminal of 80 columns, for every command.
static void help_fits_the_terminal(void **state)
{
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);
    help_overview(file, &command_table);
    for (size_t i = 0; i < command_table.count; i++)
        assert_true(help_command(file, &command_table, command_table.commands[i].verb, command_table.commands[i].sub));
    assert_false(help_command(file, &command_table, "no-such-verb", NULL));
    fclose(file);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
        if (strlen(line) > 80) fail_msg("%zu columns: %s", strlen(line), line);
    free(text);
}

static void suggestions_keep_the_meaning(void **state)
{
    static const char *const guesses[] = {"cluster join lab",
                                          "cluster start lab",
                                          "cluster top",
                                          "lab top 2",
                                          "serve top x",
                                          "task rm 3fa1",
                                          "store mv a",
                                          "stop 3fa1",
                                          "learn",
                                          "own",
                                          "cp",
                                          "lend --lend-cpu",
                                          "chat --top-k 5",
                                          "store get x -r",
                                          "sim --steps 3",
                                          "cluster down lab -d",
                                          "sim life --node 3"};
    for (size_t i = 0; i < sizeof guesses / sizeof *guesses; i++) {
        struct args args;
        char storage[256];
        const bool is_refused = parse(&args, storage, guesses[i]) != CORE_ERR_OK;
        if (is_refused && strstr(args.error, "did you mean")) fail_msg("'%s': %s", guesses[i], args.error);
    }
    refuses("cluster create lab", "did you mean 'mycel cluster new'? That is: ");
    refuses("run hostname", "did you mean 'mycel task run'");
    refuses("tsak ls", "did you mean 'mycel task'");
    refuses("cluster rot", "did you mean 'mycel cluster rotate'");
    refuses("lend tasks --gpu", "did you mean --lend-gpu?");
    refuses("up --folder /data", "did you mean --lend-folder?");
    refuses("up -detach", "did you mean --detach?");
}

// Splits a shell's line in place, up to a redirection; it knows only single quotes.
static int split_example(char *line, char **argv)
{
    int argc = 0;
    while (*line && *line != '<') {
        const bool is_quoted = *line == '\'';
        assert_true(argc < ARGV_MAX);
        argv[argc++] = line += is_quoted;
        line += strcspn(line, is_quoted ? "'" : " ");
        if (*line) *line++ = 0;
        line += strspn(line, " ");
    }
    return argc;
}

static void every_help_opens_with_an_example_that_parses(void **state)
{
    for (const struct command *c = command_table.commands; c < command_table.commands + command_table.count; c++) {
        if (c->more == args_internal) continue;
        if (!example_of(c)) fail_msg("'%s %s' has no example in tools/cli/examples.c", c->verb, c->sub ? c->sub : "");
        char line[128], *argv[ARGV_MAX], *help = NULL;
        size_t size;
        struct args args;
        FILE *file = open_memstream(&help, &size);
        assert_true(help_command(file, &command_table, c->verb, c->sub));
        fclose(file);
        assert_int_equal(sscanf(help, "example: %127[^\n]", line), 1);
        free(help);
        if (strcmp(c->verb, "cc") == 0) continue;  // its words are the compiler's
        if (args_parse(&args, &command_table, split_example(line, argv), argv))
            fail_msg("mycel %s: %s", example_of(c), args.error);
        assert_string_equal(args.command->verb, c->verb);
        if (c->sub && c->run) assert_ptr_equal(args.command, c);
    }
}

int main(void)
{
    application_set(&llm_application);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_verbs_and_sub_verbs),
        cmocka_unit_test(words_may_begin_with_a_dash),
        cmocka_unit_test(refuses_with_a_next_step),
        cmocka_unit_test(verbs_not_built_are_unknown),
        cmocka_unit_test(values_are_read_whole),
        cmocka_unit_test(the_rest_is_left_alone),
        cmocka_unit_test(numbers_and_times),
        cmocka_unit_test(the_table_is_sound),
        cmocka_unit_test(help_fits_the_terminal),
        cmocka_unit_test(an_empty_name_is_none),
        cmocka_unit_test(every_verb_is_in_one_group),
        cmocka_unit_test(suggestions_keep_the_meaning),
        cmocka_unit_test(every_help_opens_with_an_example_that_parses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
