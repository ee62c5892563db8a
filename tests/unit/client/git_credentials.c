// The masks for Git's credentials.
#include "client/git_credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "unit_test.h"

static void expect_masked(void (*mask)(char *, size_t), const char *given, const char *wanted)
{
    char *text = strdup(given);
    mask(text, strlen(text));
    assert_string_equal(text, wanted);
    free(text);
}

static void settings_lose_only_their_credentials(void **state)
{
    static const char *const rows[][2] = {
        {"\turl = https://me:s3@host/a.git\r\n", "\turl = https://host/a.git      \r\n"},
        {"[url \"https://s3@host/\"]\n", "[url \"https://host/\"]   \n"},
        {"url = \"ssh://me:s@3@host\" # a\n", "url = \"ssh://host\" # a       \n"},
        {"[http] ExtraHeader = A: \\\n s3\nb = 1", "[http]                       \nb = 1"},
        {"[Credential \"a]\"]\n helper = s3\n[user]\nname = A", "[Credential \"a]\"]\n            \n[user]\nname = A"},
        {"\xef\xbb\xbf[credential]\nusername=s3", "\xef\xbb\xbf[credential]\n           "},
        {"# smtpPass = s3\nsecret_access_key = s3", "               \n                      "},
        {"proxy = me:s3@host:80\n", "                     \n"},
        {"url = https://host/?private_token=s3\n", "                                    \n"},
    };
    static const char harmless[] = "[user]\n\temail = a@b.org\n\tsigningKey = 1\n# a token\n[branch \"token\"]\n"
                                   "\turl = ssh://git@host/a\n\turl = git@host:a\n\turl = https://host/@a\n";
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        expect_masked(mycel_git_mask_config, rows[i][0], rows[i][1]);
    expect_masked(mycel_git_mask_config, harmless, harmless);
    expect_masked(mycel_git_mask_urls, "A <a@b> 1\tpull https://me:s3@host/a http://s3@h: done\n",
                  "A <a@b> 1\tpull https://*****@host/a http://**@h: done\n");
}

// The buffer has the text's size, so the sanitizer sees any step beyond it.
static void no_surroundings_uncover_a_login(void **state)
{
    static const char *const pieces[] = {"[",
                                         "]",
                                         "\"",
                                         "\\",
                                         "\n",
                                         "\r",
                                         " ",
                                         "#",
                                         "=",
                                         "@",
                                         ":",
                                         "/",
                                         "://",
                                         "ssh",
                                         "credential",
                                         "key",
                                         "\xef\xbb\xbf",
                                         "https://me:S@host/"};
    for (uint64_t seed = 0; seed < 20000; seed++) {
        struct rng rng = rng_from(seed, 0);
        char joined[512] = "";
        size_t size = 0;
        for (uint64_t left = rng_below(&rng, 24); left; left--) {
            const char *piece = pieces[rng_below(&rng, sizeof pieces / sizeof *pieces)];
            size += (size_t)snprintf(joined + size, sizeof joined - size, "%s", piece);
        }
        char *text = memcpy(malloc(size + !size), joined, size);
        (seed % 2 ? mycel_git_mask_config : mycel_git_mask_urls)(text, size);
        if (memchr(text, 'S', size)) fail_msg("seed %d leaves a password in %s", (int)seed, joined);
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_lose_only_their_credentials),
        cmocka_unit_test(no_surroundings_uncover_a_login),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
