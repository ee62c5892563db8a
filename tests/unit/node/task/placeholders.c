// Placeholders give what GNU parallel's manual says, and real shells get every value as it is.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit_test.h"

#include "node/task/placeholders.h"

static struct part_command command;

// `words` has a | behind each; so has the result.
static const char *replaced(const char *words, enum task_placeholders which, const struct part_row *row)
{
    static char out[1024];
    char program[256];
    const size_t size = (size_t)snprintf(program, sizeof program, "%s", words);
    for (char *bar = program; (bar = strchr(bar, '|')); bar++) *bar = 0;
    if (!placeholders_replace((struct slice){(uint8_t *)program, size}, which, row, &command)) return command.wrong;
    for (size_t i = 0, used = 0; command.words[i]; i++)
        used += (size_t)snprintf(out + used, sizeof out - used, "%s|", command.words[i]);
    return out;
}

static struct part_row one(const char *cell, bool is_file)
{
    return (struct part_row){.number = 7, .columns = 1, .file_column = is_file, .names = {""}, .cells = {cell}};
}

static void paths_are_taken_apart(void **state)
{
    static const char *const cases[][2] = {{"sub.dir/foo.tar.gz", "sub.dir/foo.tar|foo.tar.gz|sub.dir|foo.tar|"},
                                           {"sub.dir/bar", "sub.dir/bar|bar|sub.dir|bar|"},
                                           {"foo", "foo|foo|.|foo|"},
                                           {"/foo.", "/foo|foo.|/|foo|"},
                                           {"a/b/", "a/b/||a||"},
                                           {"d/-x.c", "d/-x|./-x.c|d|./-x|"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct part_row row = one(cases[i][0], true);
        assert_string_equal(replaced("{.}|{/}|{//}|{/.}|", TASK_PLACEHOLDERS_ALL, &row), cases[i][1]);
    }
}

static void only_some_braces_count(void **state)
{
    const struct part_row text = one("-1.5", false);
    const struct part_row table = {.number = 2, .columns = 2, .names = {"the id", "no."}, .cells = {"a/b.c", "{1}"}};
    const char *words = "{}|{#}{.}|${#}${}|{1}{x}{{}}|";
    assert_string_equal(replaced(words, TASK_PLACEHOLDERS_ALL, &text), "-1.5|7-1|${#}$-1.5|{1}{x}{-1.5}|");
    assert_true(command.numbered);
    assert_string_equal(replaced(words, TASK_PLACEHOLDERS_NAME, &text), "-1.5|{#}{.}|${#}$-1.5|{1}{x}{-1.5}|");
    assert_string_equal(replaced(words, TASK_PLACEHOLDERS_NONE, &text), words);
    assert_string_equal(replaced("{the id/.}|{no.}|{1.}|{2}|{3}${1}|", TASK_PLACEHOLDERS_ALL, &table),
                        "b|{1}|a/b|{1}|{3}${1}|");
    assert_non_null(strstr(replaced("{}|", TASK_PLACEHOLDERS_ALL, &table), "several columns"));
    assert_string_equal(replaced("sh|-c|echo {}|", TASK_PLACEHOLDERS_1_1, &text), "sh|-c|echo -1.5|");
}

// The output of `env SHELL -ec SCRIPT`; NULL: the value was refused.
static const char *output_by(enum task_placeholders which, const char *shell, const char *script, const char *value)
{
    static char out[1024];
    char program[256];
    int ends[2], status;
    const int size = snprintf(program, sizeof program, "env%c%s%c-ec%c%s", 0, shell, 0, 0, script);
    const struct part_row row = one(value, false);
    if (!placeholders_replace((struct slice){(uint8_t *)program, (size_t)size + 1}, which, &row, &command)) return NULL;
    assert_int_equal(pipe(ends), 0);
    const pid_t child = fork();
    if (!child && dup2(ends[1], STDOUT_FILENO) >= 0) execvp("env", (char *const *)(uintptr_t)command.words);
    if (!child) _exit(127);
    close(ends[1]);
    size_t used = 0;
    for (ssize_t n; (n = read(ends[0], out + used, sizeof out - 1 - used)) > 0;) used += (size_t)n;
    out[used] = 0;
    close(ends[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    return out;
}

static const char *output_of(const char *shell, const char *script, const char *value)
{
    return output_by(TASK_PLACEHOLDERS_ALL | TASK_PLACEHOLDERS_1_3, shell, script, value);
}

static void the_rules_of_stored_tasks_keep_their_outputs(void **state)
{
    static const struct {
        const char *script, *value, *output;
        bool needs_1_2, needs_1_3;  // the rules before give another output
    } cases[] = {
        {"echo {} '{1..{}}' \"{1..{}}\" {a,b{}} $((1<{}))", "2", "2 {1..2} {1..2} a b2 1\n", false, false},
        {"a=(x y z) s=abcd; echo ${a[{}]} ${s:{}:1} ${u:-{}} ${u-../{}}", "2", "z c 2 ../2\n", false, false},
        {"echo {1..{}} {{}..{}0..9}", "2", "1 2 2 11 20\n", false, true},
        {"echo {{}..1}", "-1", "-1 0 1\n", false, true},
        {"echo {1..{}}", "02", "01 02\n", false, true},
        {"v{}=a; echo $v2", "2", "a\n", false, true},
        {"v2=a; echo \"${v{}}\"", "2", "a\n", false, true},
        {"v=a; echo $v{}", "2", "a2\n", true, false},
        {"echo ${}", "2", "$2\n", true, false},
        {"echo {}>&1", "2", "2\n", true, false},
        {"echo \\{} {}", "2", "{} 2\n", true, false},
        {"echo {x,{}}", "a,b", "x a,b\n", true, false},
        {"cat <<'E'\n$( {}\nE", "a.b", "$( a.b\n", true, false},
        {"cat <<E\n{}\nE\necho {1..{}}", "2", "2\n1 2\n", false, false},
        {": <<E\nE\necho {x,{}}", "a,b", "x a,b\n", true, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *script = cases[i].script, *value = cases[i].value, *output = cases[i].output;
        assert_string_equal(output_of("bash", script, value), output);
        if (!cases[i].needs_1_2) assert_string_equal(output_by(TASK_PLACEHOLDERS_1_1, "bash", script, value), output);
        if (!cases[i].needs_1_3) assert_string_equal(output_by(TASK_PLACEHOLDERS_ALL, "bash", script, value), output);
    }
    assert_string_equal(output_by(TASK_PLACEHOLDERS_ALL, "bash", "echo {1..{}}", "2"), "{1..2}\n");  // as 1.2 does
    assert_null(output_of("bash", "echo {1..{}}", "2.0"));
}

static void shells_get_values_as_text(void **state)
{
    static const char *const values[] = {"a  b*", "'\"\\", "$(echo ran)`echo ran`;echo ran", "x\ny", "", "é$HOME"};
    static const char *const scripts[] = {"printf '<%s>' {}",
                                          "printf %s \"<{}>\"",
                                          "printf %s '<{}>'",
                                          "printf %s \"<$(printf %s {})>\"",
                                          "printf %s \"<`printf %s '{}'`>\"",
                                          "# it's\n: \\' \"'\" $((1 << 2)) ${#}\n(printf '<%s>' {})",
                                          "head -c -1 <<E\n<{}>\nE",
                                          ": <<-'E F'; head -c -1 << G\nit's $(\n\tE F\n<$(printf %s {})>\nG",
                                          ": <<\\E\n\"\nE\nprintf '<%s>' {}",
                                          "f() { printf '<%s>' {}; }; set -- x; f y"};
    char wanted[128];
    for (size_t v = 0; v < sizeof values / sizeof *values; v++) {
        snprintf(wanted, sizeof wanted, "<%s>", values[v]);
        for (size_t s = 0; s < sizeof scripts / sizeof *scripts; s++)
            assert_string_equal(output_of((v + s) % 2 ? "sh" : "bash", scripts[s], values[v]), wanted);
        assert_string_equal(output_of("bash", "printf %s $'<{}\\x3e'", values[v]), wanted);
    }
    assert_string_equal(output_of("sh", "echo $(( ({} + 1) * {} )) ${}", "6"), "42 $6\n");
    assert_string_equal(output_of("sh", "cat <<E\n{}\nE", "a.b"), "a.b\n");
    assert_string_equal(output_of("sh", "{}", "echo a; echo b"), "a\nb\n");
}

static void values_that_could_run_are_refused(void **state)
{
    assert_null(output_of("bash", "echo $(( {} ))", "a[$(echo ran >&2)]"));
    assert_null(output_of("bash", "[[ {} -gt 1 ]]", "a[`echo ran >&2`]"));
    assert_null(output_of("sh", "cat <<'E'\n{}\nE", "$(echo ran)"));
    assert_string_equal(output_of("bash", "echo {}", "a[$(echo ran)]"), "a[$(echo ran)]\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_are_taken_apart),
        cmocka_unit_test(only_some_braces_count),
        cmocka_unit_test(the_rules_of_stored_tasks_keep_their_outputs),
        cmocka_unit_test(shells_get_values_as_text),
        cmocka_unit_test(values_that_could_run_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
