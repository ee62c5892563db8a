// Names of models on a hub, which files of a repository are chosen, what its replies say, and where the token lies.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "unit_test.h"
#include "llm/node/models/usual_models.h"
#include "tools/open/hub_home.h"
#include "llm/tools/hub/listing.h"
#include "llm/tools/hub/name.h"
#include "llm/tools/hub/reply.h"

#define SHA               "248dfc3911869ec493c76e65bf2fcf7f615828b0254c12b473182f0f81d3a707"
#define GIT               "10c66461e4c109db5a2196bff4bb59be30396ed8"
#define SMALL(path, size) "{\"type\":\"file\",\"oid\":\"" GIT "\",\"size\":" #size ",\"path\":\"" path "\"}"
#define LARGE(path, size)                                                                                     \
    "{\"type\":\"file\",\"oid\":\"" GIT "\",\"size\":" #size ",\"path\":\"" path "\",\"lfs\":{\"oid\":\"" SHA \
    "\",\"size\":" #size ",\"pointerSize\":134}}"

static void names_are_read(void **state)
{
    static const struct {
        const char *word, *repo, *type, *called;
    } good[] = {
        {"hf:gpt2", "gpt2", "", "gpt2"},
        {"hf:Qwen/Qwen3-0.6B-GGUF", "Qwen/Qwen3-0.6B-GGUF", "", "qwen3-0.6b"},
        {"hf:a/abcdefghijklmnopqrstuvwxyz0123456789", "a/abcdefghijklmnopqrstuvwxyz0123456789", "",
         "abcdefghijklmnopqrstuvwxyz01"},
        {"hf:Qwen/Qwen3-0.6B-GGUF:q8_0", "Qwen/Qwen3-0.6B-GGUF", "Q8_0", "qwen3-0.6b"},
    };
    struct hub_name name;
    char called[HUB_SHORT_SIZE];
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_true(hub_name_read(good[i].word, &name));
        assert_string_equal(name.repo, good[i].repo);
        assert_string_equal(name.type, good[i].type);
        hub_name_short(name.repo, called);
        assert_string_equal(called, good[i].called);
    }
    for (size_t i = 0; i < USUAL_MODELS; i++) {
        assert_true(hub_name_read(usual_models[i].source, &name));
        hub_name_short(name.repo, called);
        assert_string_equal(called, usual_models[i].name);
    }
}

static void other_words_are_none(void **state)
{
    static const char *const bad[] = {
        "hf:",        "hf:/b",    "hf:a/",       "hf:a/b/c",    "hf:../b", "hf:a/..", "hf:a/b:",
        "hf:a/b?x=1", "hf:a b/c", "hf:a/b:Q8:1", "hf:a%2f../b", "hf:-a/b", "gpt2",    "HF:gpt2",
    };
    struct hub_name name;
    char word[HUB_REPO_SIZE + 16];
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        if (hub_name_read(bad[i], &name)) fail_msg("%s is taken for a name", bad[i]);
    }
    memset(word, 'a', sizeof word - 1);
    memcpy(word, "hf:", 3);
    word[sizeof word - 1] = 0;
    assert_false(hub_name_read(word, &name));
}

static struct hub_choice chosen;
static char why[HUB_WHY_SIZE];

static bool choose(const char *list, const char *type, uint64_t memory)
{
    json_error_t error;
    json_t *tree = json_loads(list, 0, &error);
    if (!tree) fail_msg("%s", error.text);
    why[0] = 0;
    const bool good = hub_choose(tree, type, memory, &chosen, why);
    json_decref(tree);
    assert_true(good || why[0]);
    return good;
}

static void a_folder_is_what_describes_it(void **state)
{
    assert_true(choose(
        "[" SMALL("README.md", 8092) "," SMALL("config.json", 665) "," SMALL("tokenizer.json", 1355256) "," LARGE(
            "model.safetensors", 548105171) "," LARGE("pytorch_model.bin",
                                                      548118077) ","
                                                                 "{\"type\":\"directory\",\"oid\":\"" GIT
                                                                 "\",\"size\":0,\"path\":\"onnx\"}]",
        "", UINT64_MAX));
    assert_true(chosen.folder);
    assert_int_equal(chosen.count, 4);
    assert_int_equal(chosen.bytes, 8092 + 665 + 1355256 + 548105171);
    assert_string_equal(chosen.files[3].path, "model.safetensors");
    assert_string_equal(chosen.files[3].hash, SHA);
    assert_true(chosen.files[3].large && !chosen.files[0].large);
    static const char least[] =
        "[" SMALL("config.json", 1) "," SMALL("tokenizer.json", 1) "," LARGE("model.safetensors", 1) "]";
    assert_true(choose(least, "Q8_0", 1) && choose(least, "BF16", 1));  // they are made here
    assert_false(choose(least, "Q4_K_M", 1));
    assert_non_null(strstr(why, "not Q4_K_M"));
    assert_false(choose("[" SMALL("config.json", 665) "," SMALL("tokenizer.json", 1) "]", "", 1));
    assert_non_null(strstr(why, "model.safetensors"));
}

#define GGUFS                                                                                           \
    "[" LARGE("m-Q1_0.gguf", 10) "," LARGE("m-Q4_K_M.gguf", 40) "," LARGE("m.q8_0.gguf", 80) "," LARGE( \
        "m-BF16.gguf", 160) "," LARGE("mmproj-m-Q4_0.gguf", 5) "," SMALL("config.json", 665) "]"

static void of_several_types_one_that_fits(void **state)
{
    static const struct {
        const char *type;
        uint64_t memory;
        const char *path;
    } rows[] = {{"", 1000, "m-Q4_K_M.gguf"},
                {"", 1, "m-Q4_K_M.gguf"},
                {"Q8_0", 1, "m.q8_0.gguf"},
                {"BF16", 1000, "m-BF16.gguf"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(choose(GGUFS, rows[i].type, rows[i].memory));
        assert_false(chosen.folder);
        assert_int_equal(chosen.count, 1);
        assert_string_equal(chosen.files[0].path, rows[i].path);
    }
    assert_true(choose("[" LARGE("m-Q8_0.gguf", 80) "," LARGE("m-Q4_0.gguf", 40) "]", "", 50));
    assert_string_equal(chosen.files[0].path, "m-Q4_0.gguf");
    assert_true(choose("[" LARGE("gemma-3-270m.gguf", 80) "]", "", 50));
}

// As makers of such files name them, also in folders.
static void types_have_many_names(void **state)
{
    static const char list[] = "[" LARGE("m-UD-Q4_K_XL.gguf", 40) "," LARGE("m-IQ2_M.gguf", 20) "," LARGE(
        "m-UD-IQ2_M.gguf", 21) "," LARGE("Q8_0/m-Q8_0-00001-of-00002.gguf", 50) "," LARGE("Q8_0/m-Q8_0-00002-of-00002."
                                                                                          "gguf",
                                                                                          30) "]";
    static const char *const rows[][2] = {{"", "Q8_0/m-Q8_0-00001-of-00002.gguf"},
                                          {"IQ2_M", "m-IQ2_M.gguf"},
                                          {"UD-IQ2_M", "m-UD-IQ2_M.gguf"},
                                          {"UD-Q4_K_XL", "m-UD-Q4_K_XL.gguf"},
                                          {"Q4_K_XL", "m-UD-Q4_K_XL.gguf"}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(choose(list, rows[i][0], 1000));
        assert_string_equal(chosen.files[0].path, rows[i][1]);
        assert_int_equal(chosen.count, i == 0 ? 2 : 1);
    }
    assert_true(choose(list, "", 30));
    assert_string_equal(chosen.files[0].path, "m-IQ2_M.gguf");
}

static void what_cannot_be_read_is_said(void **state)
{
    assert_false(choose(GGUFS, "Q1_0", 1000));
    assert_string_equal(why, "it has no supported file of type Q1_0; there are: Q4_K_M, Q8_0, BF16");
    assert_false(choose("[" LARGE("m-Q4_0_4_8.gguf", 10) "]", "", 1000));
    assert_non_null(strstr(why, "Q4_0_4_8"));
    assert_false(choose("[" LARGE("m-Q8_0-00001-of-00002.gguf", 10) "]", "", 1000));
    assert_non_null(strstr(why, "parts"));
    assert_false(
        choose("[" LARGE("m-Q8_0-00001-of-00002.gguf", 10) "," LARGE("m-Q8_0-00001-of-00002.gguf", 10) "]", "", 1000));
    assert_true(choose("[" LARGE("m-Q8_0-00002-of-00002.gguf", 10) "," LARGE(
                           "m-Q8_0-00001-of-00002.gguf", 20) "," LARGE("m-Q2_K-00001-of-00003.gguf", 1) "]",
                       "", 1000));
    assert_int_equal(chosen.count, 2);
    assert_int_equal(chosen.bytes, 30);
    assert_string_equal(chosen.files[0].path, "m-Q8_0-00001-of-00002.gguf");
    assert_false(choose("[]", "Q8_0", 1000));
}

// As of the largest models in many types: more files than one choice can have.
static void a_long_list_is_read_to_its_end(void **state)
{
    enum { TYPES = 10, PARTS = 60, ROOM = 512 };
    char *list = malloc(TYPES * PARTS * ROOM), *at = list;
    assert_non_null(list);
    for (int i = 0; i < TYPES * PARTS; i++) {
        const char *type = i / PARTS == TYPES - 1 ? "Q4_K_M" : "Q2_K";
        at += snprintf(at, ROOM, "%c{\"path\":\"%d/m-%s-%05d-of-%05d.gguf\",\"size\":1,\"oid\":\"" GIT "\"}",
                       i ? ',' : '[', i / PARTS, type, i % PARTS + 1, PARTS);
    }
    snprintf(at, ROOM, "]");
    assert_true(choose(list, "Q4_K_M", 1000));
    assert_int_equal(chosen.count, PARTS);
    free(list);
}

// Each entry has one thing wrong; none may become a file's place on a disk.
static void hostile_lists_choose_nothing(void **state)
{
    static const char *const bad[] = {
        "[" LARGE("../../.bashrc.gguf", 10) "]",
        "[" LARGE("/etc/m.gguf", 10) "]",
        "[" LARGE("../m.gguf", 10) "]",
        "[" LARGE("a/.m.gguf", 10) "]",
        "[" LARGE("a/b/m.gguf", 10) "]",
        "[" LARGE("a/", 10) "]",
        "[" LARGE(".m.gguf", 10) "]",
        "[" LARGE("m\\n.gguf", 10) "]",
        "[" LARGE("m.gguf", -5) "]",
        "[{\"path\":\"m.gguf\",\"size\":5,\"oid\":\"../../x\"}]",
        "[{\"path\":\"m.gguf\",\"size\":5}]",
        "[{\"path\":5,\"size\":5,\"oid\":7}]",
        "[[],5,null,\"m.gguf\"]",
        "{\"error\":\"m.gguf\"}",
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        if (choose(bad[i], "", 1000)) fail_msg("%s chooses %s", bad[i], chosen.files[0].path);
}

// Sizes that would win where the others don't fit.
static void what_lies_beside_a_model_is_none(void **state)
{
    static const char list[] =
        "[" LARGE("m-Q4_K_M.gguf", 400) "," LARGE("m.imatrix.gguf", 4) "," LARGE("m-imatrix.gguf", 4) "," LARGE(
            "imatrix_unsloth.gguf", 4) "," LARGE("imatrix-m-Q8_0.gguf", 4) "," LARGE("m_imatrix.gguf",
                                                                                     4) "," LARGE("m-lora.gguf", 4) "]";
    assert_true(choose(list, "", 50));
    assert_string_equal(chosen.files[0].path, "m-Q4_K_M.gguf");
    assert_false(choose("[" LARGE("m.imatrix.gguf", 4) "]", "", 50));
    assert_non_null(strstr(why, "aren't a model"));
    // Types that were chosen by such a matrix, and names that only look like it.
    assert_true(choose("[" LARGE("m.imatrix.Q4_K_M.gguf", 4) "]", "", 50));
    assert_true(choose("[" LARGE("flora.gguf", 4) "]", "", 50));
}

static struct reply replied(const char *const *lines)
{
    struct reply r = {0};
    for (; *lines; lines++) reply_header(&r, *lines, strlen(*lines));
    return r;
}
#define REPLIED(...) replied((const char *const[]){__VA_ARGS__, NULL})

static void a_refusal_says_what_is_wrong(void **state)
{
    char said[REPLY_WHY_SIZE];
    struct reply r = REPLIED("HTTP/2 401\r\n", "x-error-code: RepoNotFound\r\n");
    assert_int_equal(reply_error(&r, 401, false, said), CORE_ERR_NOT_FOUND);
    assert_string_equal(said, "the hub has no such public model");
    assert_int_equal(reply_error(&r, 404, true, said), CORE_ERR_NOT_FOUND);
    r = REPLIED("HTTP/2 403\r\n", "X-Error-Code: GatedRepo\r\n");
    assert_int_equal(reply_error(&r, 403, true, said), CORE_ERR_REFUSED);
    r = REPLIED("HTTP/2 401\r\n", "X-Error-Message: Invalid credentials in Authorization header\r\n");
    assert_int_equal(reply_error(&r, 401, true, said), CORE_ERR_REVOKED);
    r = REPLIED("HTTP/1.1 401 Unauthorized\r\n");  // a mirror that says no more
    assert_int_equal(reply_error(&r, 401, false, said), CORE_ERR_REFUSED);
    r = REPLIED("HTTP/2 302\r\n", "X-Error-Code: RepoNotFound\r\n", "HTTP/2 503\r\n");
    assert_int_equal(reply_error(&r, 503, false, said), CORE_ERR_UNREACHABLE);
    assert_true(reply_passes(503) && reply_passes(429) && !reply_passes(404) && !reply_passes(501));
}

static void a_hub_says_when_to_ask_again(void **state)
{
    struct reply r = REPLIED("HTTP/2 429\r\n", "Retry-After: 7\r\n", "ratelimit: \"api\";r=0;t=55\r\n");
    assert_true(r.waits && r.wait_s == 7);
    r = REPLIED("HTTP/2 429\r\n", "RateLimit: \"api\";r=0;t=55\r\n");
    assert_true(r.waits && r.wait_s == 55);
    r = REPLIED("HTTP/2 500\r\n", "RateLimit: \"api\";r=480;t=55\r\n");  // nothing of it is used up
    assert_false(r.waits);
    r = REPLIED("HTTP/2 503\r\n", "Retry-After: Wed, 21 Oct 2026 07:28:00 GMT\r\n");
    assert_false(r.waits);
}

// A path of the next part; whatever host it names, the same hub is asked.
static void a_long_list_goes_on(void **state)
{
    struct reply r = REPLIED("HTTP/2 200\r\n", "Link: <https://h.example/api/models/a/b/tree/c?limit=50&cursor=Zm9v>; "
                                               "rel=\"next\"\r\n");
    assert_string_equal(r.next, "api/models/a/b/tree/c?limit=50&cursor=Zm9v");
    r = REPLIED("link: </api/x?a=1>; rel=\"prev\", </api/x?a=3>; rel=next");
    assert_string_equal(r.next, "api/x?a=3");
    static const char *const none[] = {"Link: ", "Link: <", "Link: <https://h/api/x>",
                                       "Link: <https://h/api/x>; rel=\"first\""};
    for (size_t i = 0; i < sizeof none / sizeof none[0]; i++) {
        r = REPLIED(none[i]);
        assert_true(!r.next[0] && !r.cut);
    }
    char line[3 * REPLY_NEXT_SIZE];
    snprintf(line, sizeof line, "Link: <https://h/api/%0*d>; rel=\"next\"", REPLY_NEXT_SIZE, 0);
    r = REPLIED(line);
    assert_true(!r.next[0] && r.cut);
    r = REPLIED("Link: <https://h/api/a b>; rel=\"next\"");
    assert_true(!r.next[0] && r.cut);
    r = REPLIED("Link: <https://h/other>; rel=\"next\"");
    assert_true(!r.next[0] && r.cut);
}

static void put_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

// In the order in which Hugging Face's own programs look.
static void the_token_lies_where_others_keep_it(void **state)
{
    char folder[] = "/tmp/mycel-hub-XXXXXX", path[96], token[HUB_TOKEN_SIZE];
    assert_non_null(mkdtemp(folder));
    static const char *const variables[] = {"HF_TOKEN", "HF_TOKEN_PATH", "HF_HOME", "XDG_CACHE_HOME"};
    for (size_t i = 0; i < 4; i++) unsetenv(variables[i]);
    setenv("HOME", folder, 1);
    hub_home_token(token);
    assert_string_equal(token, "");
    static const char *const places[] = {".cache", ".cache/huggingface", "cache", "cache/huggingface", "own"};
    for (size_t i = 0; i < 5; i++) {
        snprintf(path, sizeof path, "%s/%s", folder, places[i]);
        assert_int_equal(mkdir(path, 0700), 0);
        snprintf(path, sizeof path, "%s/%s/token", folder, places[i]);
        put_file(path, i == 1 ? "hf_usual\n" : i == 3 ? "hf_cache" : i == 4 ? "hf_own \n" : "hf_wrong");
    }
    hub_home_token(token);
    assert_string_equal(token, "hf_usual");
    snprintf(path, sizeof path, "%s/cache", folder);
    setenv("XDG_CACHE_HOME", path, 1);
    hub_home_token(token);
    assert_string_equal(token, "hf_cache");
    setenv("HF_HOME", "~/own", 1);
    hub_home_token(token);
    assert_string_equal(token, "hf_own");
    setenv("HF_TOKEN_PATH", "~/.cache/huggingface/token", 1);
    hub_home_token(token);
    assert_string_equal(token, "hf_usual");
    setenv("HF_TOKEN", "hf_given", 1);
    hub_home_token(token);
    assert_string_equal(token, "hf_given");
    assert_int_equal(hub_home_token_write("hf_new"), CORE_ERR_EXISTS);
    unsetenv("HF_TOKEN");
    struct stat st;
    assert_int_equal(hub_home_token_write("hf_new"), CORE_ERR_OK);
    assert_int_equal(hub_home_token_write("two words"), CORE_ERR_USAGE);
    assert_int_equal(hub_home_token_write(""), CORE_ERR_USAGE);
    hub_home_token(token);
    assert_string_equal(token, "hf_new");
    snprintf(path, sizeof path, "%s/.cache/huggingface/token", folder);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    for (size_t i = 5; i-- > 0;) {
        snprintf(path, sizeof path, "%s/%s/token", folder, places[i]);
        unlink(path);
        snprintf(path, sizeof path, "%s/%s", folder, places[i]);
        rmdir(path);
    }
    rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_read),
        cmocka_unit_test(other_words_are_none),
        cmocka_unit_test(a_folder_is_what_describes_it),
        cmocka_unit_test(of_several_types_one_that_fits),
        cmocka_unit_test(types_have_many_names),
        cmocka_unit_test(what_cannot_be_read_is_said),
        cmocka_unit_test(hostile_lists_choose_nothing),
        cmocka_unit_test(a_long_list_is_read_to_its_end),
        cmocka_unit_test(what_lies_beside_a_model_is_none),
        cmocka_unit_test(a_refusal_says_what_is_wrong),
        cmocka_unit_test(a_hub_says_when_to_ask_again),
        cmocka_unit_test(a_long_list_goes_on),
        cmocka_unit_test(the_token_lies_where_others_keep_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
