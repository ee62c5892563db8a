// Where `serve --from` may connect to. Nothing here connects anywhere.
#include "llm/node/serve/upstream/upstream_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <string.h>

#include "unit_test.h"

static bool allowed(const char *text)
{
    struct sockaddr_in four = {.sin_family = AF_INET};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6};
    if (inet_pton(AF_INET, text, &four.sin_addr) == 1) return upstream_address_allowed((struct sockaddr *)&four);
    assert_int_equal(inet_pton(AF_INET6, text, &six.sin6_addr), 1);
    return upstream_address_allowed((struct sockaddr *)&six);
}

static void only_this_house_is_allowed(void **state)
{
    static const char *const good[] = {"127.0.0.1", "127.9.9.9",   "10.0.0.1", "172.16.0.1",     "172.31.255.255",
                                       "::1",       "192.168.1.2", "fd12::1",  "::ffff:10.0.0.1"};
    static const char *const bad[] = {"0.0.0.0",
                                      "8.8.8.8",
                                      "172.32.0.1",
                                      "172.15.0.1",
                                      "169.254.169.254",
                                      "100.100.100.200",
                                      "224.0.0.1",
                                      "192.0.2.1",
                                      "::",
                                      "2001:db8::1",
                                      "fe80::1",
                                      "ff02::1",
                                      "fd00:ec2::254",
                                      "fd20:ce::254",
                                      "fd00:c1::a9fe:a9fe",
                                      "fd00:42::42",
                                      "fd00:a9fe:a9fe::1",
                                      "::ffff:8.8.8.8",
                                      "::ffff:169.254.169.254"};
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        if (!allowed(good[i])) fail_msg("%s", good[i]);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (allowed(bad[i])) fail_msg("%s", bad[i]);
    assert_false(upstream_address_allowed(&(struct sockaddr){.sa_family = AF_UNIX}));
}

static void urls_are_read(void **state)
{
    static const char *const good[][2] = {
        {"http://127.0.0.1:11434", "http://127.0.0.1:11434"}, {"localhost:1234/v1/", "http://localhost:1234"},
        {"HTTPS://box.lan/llm/v1", "https://box.lan/llm"},    {"http://[::1]:8080/", "http://[::1]:8080"},
        {"192.168.1.7:8000", "http://192.168.1.7:8000"},
    };
    static const char *const bad[] = {"",
                                      "ftp://127.0.0.1",
                                      "file:///etc/passwd",
                                      "http://",
                                      "http://:80",
                                      "http://user:secret@127.0.0.1",
                                      "http://127.0.0.1:0",
                                      "http://127.0.0.1:65536",
                                      "http://127.0.0.1:123456789012",
                                      "http://127.0.0.1:80x",
                                      "http://127.0.0.1/?a=b",
                                      "http://127.0.0.1/#a",
                                      "http://127.0.0.1/ b",
                                      "http://127.0.0.1\r\nX: y",
                                      "http://[::1",
                                      "http://8.8.8.8",
                                      "http://[2001:db8::1]:80",
                                      "http://169.254.169.254/latest"};
    char url[UPSTREAM_URL_SIZE], endless[2 * UPSTREAM_URL_SIZE];
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_null(upstream_url_read(good[i][0], url));
        assert_string_equal(url, good[i][1]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (!upstream_url_read(bad[i], url)) fail_msg("%s", bad[i]);
    memset(endless, 'a', sizeof endless);
    endless[sizeof endless - 1] = 0;
    assert_non_null(upstream_url_read(endless, url));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_this_house_is_allowed),
        cmocka_unit_test(urls_are_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
