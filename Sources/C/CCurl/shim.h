#include <curl/curl.h>

// Swift can't call functions with a variable number of arguments.

static inline void redoubt_curl_set_number(CURL *easy, CURLoption option, long value) {
    curl_easy_setopt(easy, option, value);
}

static inline void redoubt_curl_set_pointer(CURL *easy, CURLoption option, const void *value) {
    curl_easy_setopt(easy, option, value);
}

static inline void redoubt_curl_set_callbacks(CURL *easy, void *context, curl_prereq_callback before_request,
                                              curl_write_callback head, curl_write_callback body) {
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, before_request);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, context);
    curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, head);
    curl_easy_setopt(easy, CURLOPT_HEADERDATA, context);
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, body);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, context);
}

static inline long redoubt_curl_number(CURL *easy, CURLINFO info) {
    long value = 0;
    curl_easy_getinfo(easy, info, &value);
    return value;
}

static inline void redoubt_curl_set_up(CURLM *multi, long kept_connections, curl_socket_callback socket,
                                       curl_multi_timer_callback timer) {
    curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, kept_connections);
    curl_multi_setopt(multi, CURLMOPT_SOCKETFUNCTION, socket);
    curl_multi_setopt(multi, CURLMOPT_TIMERFUNCTION, timer);
}

static const CURLINFO redoubt_curl_system_error = CURLINFO_OS_ERRNO;
static const CURLINFO redoubt_curl_proxy_status = CURLINFO_HTTP_CONNECTCODE;
static const CURLINFO redoubt_curl_verify_result = CURLINFO_SSL_VERIFYRESULT;
