// The page's server: what a wish becomes, whose connection it is, and what is kept for a person.
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "unit_test.h"

#include "tools/open/act.h"
#include "tools/open/page_storage.h"
#include "tools/open/background_command.h"
#include "tools/open/local_network.h"

static char *find(void *context, const char *name)
{
    (void)context;
    return strcmp(name, "0123456789abcdef") == 0 ? strdup("/dropped/notes.txt") : NULL;
}

static void check_act(const char *wish, const char *wanted)
{
    struct act a;
    char why[ACT_WHY_SIZE] = "", said[512] = "";
    json_t *json = json_loads(wish, 0, NULL);
    if (!act_read(&a, "/home", json, find, NULL, why)) {
        for (size_t i = 0; i < a.count; i++)
            snprintf(said + strlen(said), sizeof said - strlen(said), "%s|", a.words[i]);
        assert_null(a.words[a.count]);
        act_free(&a);
    } else {
        snprintf(said, sizeof said, "%s", why);
    }
    assert_string_equal(said, wanted);
    json_decref(json);
}

static void wishes_become_commands(void **state)
{
    check_act("{\"act\":\"up\"}", "--home|/home|--json|up|--detach|");
    check_act(
        "{\"act\":\"train\",\"data\":[\"0123456789abcdef\",\"letters\"],\"ask\":[\"Why?\",\"-h\"],\"for\":\"1h\"}",
        "--home|/home|--json|train|--detach|--data=/dropped/notes.txt|--data=letters|--ask=Why?|--ask=-h|--for=1h|");
    check_act("{\"act\":\"find\",\"with\":[\"0123456789abcdef\"],\"question\":\"Wo?\",\"model\":\"m\"}",
              "--home|/home|--json|chat|--prompt=-|--max-tokens=1|--with=/dropped/notes.txt|--|m|");
    check_act("{\"act\":\"keep\",\"file\":\"0123456789abcdef\",\"name\":\"chat-1\"}",
              "--home|/home|--json|data|add|--private|--quoted|--name=chat-1|--|/dropped/notes.txt|");
    check_act("{\"act\":\"drop\",\"model\":\"--all\"}", "--home|/home|--json|model|rm|--|--all|");
    check_act("{\"act\":\"house\",\"model\":\"m\",\"api-key-file\":\"0123456789abcdef\"}",
              "--home|/home|--json|serve|--detach|--api-key-file=/dropped/notes.txt|--|m|");
}

static void other_wishes_are_refused(void **state)
{
    check_act("{\"act\":\"lab\"}", "'lab' isn't a supported action");
    check_act("{\"act\":\"up\",\"home\":\"/\"}", "'home' is unknown");
    check_act("{\"act\":\"read\",\"file\":\"/etc/passwd\"}", "'file' names a file that doesn't exist");
    check_act("{\"act\":\"house\",\"api-key-file\":\"/etc/passwd\"}", "'api-key-file' names a file that doesn't exist");
    check_act("{\"act\":\"find\",\"with\":[\"/etc/passwd\"]}", "'with' names a file that doesn't exist");
    check_act("{\"act\":\"read\",\"output\":\"/etc/passwd\"}", "'output' names a file that doesn't exist");
    check_act("{\"act\":\"drop\",\"model\":7}", "'model' must be a non-empty string");
    check_act("{\"act\":\"train\",\"data\":\"x\"}", "'data' must be a list, not too long");
    check_act("[]", "'act' isn't a supported action");
}

static void the_way_out_is_found(void **state)
{
    char table[] = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
                   "docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n"
                   "eth1\t00000000\t0101A8C0\t0002\t0\t0\t0\t00000000\t0\t0\t0\n"
                   "wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0\n",
         link[LOCAL_NETWORK_LINK_SIZE];
    FILE *file = fmemopen(table, sizeof table - 1, "r");
    assert_true(local_network_link(file, link));
    assert_string_equal(link, "wlan0");
    assert_false(local_network_link(file, link));
    fclose(file);
    assert_false(local_network_link(NULL, link));
}

static struct slice text(const char *all)
{
    return (struct slice){(const uint8_t *)all, strlen(all)};
}

static void talks_stay_and_files_go(void **state)
{
    char folder[] = "/tmp/mycel-desk-XXXXXX", id[PAGE_STORAGE_ID_SIZE], *read;
    size_t size;
    int fd;
    struct page_storage d;
    assert_non_null(mkdtemp(folder));
    setenv("XDG_DATA_HOME", folder, 1);
    assert_int_equal(page_storage_open(&d), CORE_ERR_OK);
    assert_int_equal(page_storage_talk_write(&d, "0123456789abcdef", text("{\"title\":\"Otters\"}")), CORE_ERR_OK);
    assert_int_equal(page_storage_talk_write(&d, "0123456789abcde/", text("{\"title\":\"Otters\"}")),
                     CORE_ERR_MALFORMED);
    assert_int_equal(page_storage_talk_write(&d, "0123456789abcdef", text("no JSON")), CORE_ERR_MALFORMED);
    assert_int_equal(page_storage_talk_write(&d, "00000000000000aa",
                                             text("{\"title\":\"chat-2\",\"turns\":[{\"question\":\"chat-2\"},"
                                                  "{\"document\":{\"id\":\"chat-1\"}},{\"document\":null},"
                                                  "{\"documents\":[{\"id\":\"chat-3\"},{\"id\":\"chat-4\"}]}]}")),
                     CORE_ERR_OK);
    assert_true(page_storage_talks_name(&d, "chat-1"));
    assert_true(page_storage_talks_name(&d, "chat-4"));
    assert_false(page_storage_talks_name(&d, "chat-2"));
    assert_int_equal(page_storage_talk_forget(&d, "00000000000000aa"), CORE_ERR_OK);
    assert_false(page_storage_talks_name(&d, "chat-1"));
    // Two pages go on from the same writing: the second one takes nothing away.
    const char *const one = "{\"title\":\"Otters\",\"stamp\":\"1\"}",
                      *const two = "{\"title\":\"Minks\",\"stamp\":\"2\",\"after\":\"1\"}",
                      *const other = "{\"title\":\"Seals\",\"stamp\":\"3\",\"after\":\"1\"}";
    assert_int_equal(page_storage_talk_write(&d, "fedcba9876543210", text(one)), CORE_ERR_OK);
    assert_int_equal(page_storage_talk_write(&d, "fedcba9876543210", text(two)), CORE_ERR_OK);
    assert_int_equal(page_storage_talk_write(&d, "fedcba9876543210", text(other)), CORE_ERR_EXISTS);
    assert_int_equal(page_storage_talk_forget(&d, "fedcba9876543210"), CORE_ERR_OK);
    json_t *all = page_storage_talks(&d);
    assert_int_equal(json_array_size(all), 1);
    assert_string_equal(json_string_value(json_object_get(json_array_get(all, 0), "title")), "Otters");
    json_decref(all);
    assert_int_equal(page_storage_talk_read(&d, "0123456789abcdef", &read, &size), CORE_ERR_OK);
    assert_int_equal(size, 18);
    free(read);
    assert_int_equal(page_storage_talk_read(&d, "../talks/0123456", &read, &size), CORE_ERR_NOT_FOUND);
    assert_int_equal(page_storage_drop(&d, "../notes.txt", &fd, id), CORE_ERR_MALFORMED);
    assert_int_equal(page_storage_drop(&d, "my notes.txt", &fd, id), CORE_ERR_OK);
    close(fd);
    char *path = page_storage_find(&d, id);
    assert_true(path && strstr(path, "/my notes.txt") && access(path, R_OK) == 0);
    page_storage_close(&d);
    assert_int_not_equal(access(path, F_OK), 0);
    free(path);
    assert_int_equal(page_storage_talk_forget(&d, "0123456789abcdef"), CORE_ERR_OK);
    assert_int_equal(page_storage_talk_forget(&d, "0123456789abcdef"), CORE_ERR_NOT_FOUND);
}

// Any program stands in for this one: its lines come whole and in order, and its end. It would go on when the page is
// gone and nobody reads what it says.
static void errands_are_followed(void **state)
{
    signal(SIGINT, SIG_IGN);  // as who is started in the background has it
    struct background_commands *e = errands_open("/bin/sh");
    char script[] = "-c",
         words[] = "cat; kill -PIPE $$; echo '{\"b\":2}'; echo '{\"done\":5,\"all\":9}' >&2; echo ouch >&2; exit 3",
         *line;
    const struct act act = {
        .name = "try", .about = words, .words = {script, words}, .count = 2, .input = "{\"a\":1}\n"};
    uint64_t id, at = 0;
    assert_non_null(e);
    assert_int_equal(errands_begin(e, &act, &id), CORE_ERR_OK);
    char said[256] = "";
    for (enum background_command_next next; (next = errands_next(e, id, &at, &line)) != BACKGROUND_COMMAND_OVER;) {
        if (next == BACKGROUND_COMMAND_WAITS) continue;
        if (strstr(line, "note")) assert_string_equal(line, "{\"note\":\"ouch\"}\n");
        if (!strstr(line, "note")) strncat(said, line, sizeof said - strlen(said) - 1);
        free(line);
    }
    assert_string_equal(said, "{\"a\":1}\n{\"b\":2}\n{\"exit\":3}\n");
    assert_int_equal(errands_stop(e, id + 1), CORE_ERR_NOT_FOUND);
    assert_false(errands_run(e));
    char long_words[] = "exec sleep 600";
    const struct act slow = {.name = "wait", .about = words, .words = {script, long_words}, .count = 2, .input = ""};
    assert_int_equal(errands_begin(e, &slow, &id), CORE_ERR_OK);
    assert_true(errands_run(e));
    assert_int_equal(errands_stop(e, id), CORE_ERR_OK);
    at = 0;
    for (enum background_command_next next; (next = errands_next(e, id, &at, &line)) != BACKGROUND_COMMAND_OVER;) {
        if (next == BACKGROUND_COMMAND_WAITS) continue;
        assert_string_equal(line, "{\"exit\":130}\n");
        free(line);
    }
    json_t *all = errands_list(e), *first = json_array_get(all, 0);
    assert_int_equal(json_integer_value(json_object_get(first, "exit")), 3);
    assert_int_equal(json_integer_value(json_object_get(first, "done")), 5);
    assert_string_equal(json_string_value(json_object_get(first, "note")), "ouch");
    json_decref(all);
    errands_close(e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wishes_become_commands),  cmocka_unit_test(other_wishes_are_refused),
        cmocka_unit_test(talks_stay_and_files_go), cmocka_unit_test(errands_are_followed),
        cmocka_unit_test(the_way_out_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
