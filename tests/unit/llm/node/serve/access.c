// Who may ask the API: hosts, pages' origins and keys.
#include "llm/node/serve/http/access.h"

#include "unit_test.h"

static void who_may_ask(void **state)
{
    struct access a = {.port = 11435};
    assert_true(access_host(&a, "localhost:11435") && access_host(&a, "127.0.0.1:11435"));
    assert_false(access_host(&a, "evil.example:11435") || access_host(&a, NULL) || access_host(&a, "localhost:11434"));
    assert_true(access_host(&(struct access){.port = 11435, .second = 11434}, "localhost:11434"));
    assert_true(access_origin(&a, "localhost:11435", NULL) &&
                access_origin(&a, "localhost:11435", "http://localhost:11435"));
    assert_false(access_origin(&a, "localhost:11435", "https://chat.example") ||
                 access_origin(&a, "localhost:11435", "null"));
    assert_false(access_add_origin(&a, "chat.example") || access_add_origin(&a, "https://chat.example/page"));
    assert_true(access_add_origin(&a, "https://chat.example"));
    assert_true(access_origin(&a, NULL, "https://chat.example") && access_origin(&a, "mesh:80", "https://mesh:80"));
    assert_true(access_key(&a, NULL));
    assert_false(access_add_key(&a, "short") || access_add_key(&a, "a key with spaces in it"));
    assert_true(access_add_key(&a, "0123456789abcdef") && access_add_key(&a, "fedcba9876543210"));
    assert_true(access_key(&a, access_bearer("Bearer 0123456789abcdef")) &&
                access_key(&a, access_bearer("bearer fedcba9876543210")));
    assert_false(access_key(&a, NULL) || access_key(&a, access_bearer("Bearer ")) ||
                 access_key(&a, access_bearer("Bearer 0123456789abcdeF")) ||
                 access_key(&a, access_bearer("0123456789abcdef")));
    assert_true(access_host(&a, "mesh.example"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_may_ask),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
