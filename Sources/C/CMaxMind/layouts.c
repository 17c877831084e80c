#include "layouts.h"

#include <string.h>
#include <strings.h>

// The layouts of MaxMind, DB-IP, IPinfo and ip-location-db. The first path that leads to a value counts.
typedef const char *const record_path[3];
static record_path country_paths[] = {{"country", "iso_code"}, {"country_code"}, {"country"}, {NULL}};
static record_path provider_paths[] = {
    {"autonomous_system_organization"},           {"as_name"},       {"as_organization"}, {"isp"},
    {"traits", "autonomous_system_organization"}, {"traits", "isp"}, {NULL}};
static record_path network_paths[] = {
    {"autonomous_system_number"}, {"asn"}, {"as_number"}, {"traits", "autonomous_system_number"}, {NULL}};
static record_path vpn_paths[] = {{"is_anonymous_vpn"}, {"is_vpn"}, {"vpn"}, {"traits", "is_anonymous_vpn"}, {NULL}};
static record_path tor_paths[] = {{"is_tor_exit_node"}, {"is_tor"}, {"tor"}, {"traits", "is_tor_exit_node"}, {NULL}};
static record_path hosting_paths[] = {
    {"is_hosting_provider"}, {"is_hosting"}, {"hosting"}, {"is_datacenter"}, {"traits", "is_hosting_provider"}, {NULL}};
// The use of a network, which may be "hosting".
static record_path use_paths[] = {{"as_type"}, {"type"}, {"user_type"}, {"traits", "user_type"}, {NULL}};
// A record with both of these describes a network's owner, and its country is not the customer's.
static record_path owner_number_paths[] = {{"asn"}, {NULL}};
static record_path owner_name_paths[] = {{"name"}, {NULL}};

typedef struct {
    MMDB_entry_s *entry;
    /// The first damage.
    int status;
} record_reader;

static bool is_text(MMDB_entry_data_s data) { return data.has_data && data.type == MMDB_DATA_TYPE_UTF8_STRING; }

static bool is_word(MMDB_entry_data_s data, const char *word) {
    return is_text(data) && data.data_size == strlen(word) && strncasecmp(data.utf8_string, word, data.data_size) == 0;
}

static bool is_filled_text(MMDB_entry_data_s data) { return is_text(data) && data.data_size > 0; }

/// Some files write a flag as the text "true", or as an empty text.
static bool is_flag(MMDB_entry_data_s data) { return data.type == MMDB_DATA_TYPE_BOOLEAN || is_text(data); }

/// Reads 64496, "64496" and "AS64496". Returns 0 for anything else.
static uint32_t network_number(MMDB_entry_data_s data) {
    if (!data.has_data) return 0;
    if (data.type == MMDB_DATA_TYPE_UINT16) return data.uint16;
    if (data.type == MMDB_DATA_TYPE_UINT32) return data.uint32;
    if (data.type == MMDB_DATA_TYPE_INT32) return data.int32 > 0 ? data.int32 : 0;
    if (data.type == MMDB_DATA_TYPE_UINT64) return data.uint64 <= UINT32_MAX ? data.uint64 : 0;
    if (!is_text(data) || data.data_size > 12) return 0;
    uint64_t number = 0;
    size_t start = data.data_size > 2 && strncasecmp(data.utf8_string, "AS", 2) == 0 ? 2 : 0;
    for (size_t index = start; index < data.data_size; index++) {
        char digit = data.utf8_string[index];
        if (digit < '0' || digit > '9') return 0;
        number = number * 10 + (digit - '0');
    }
    return number <= UINT32_MAX ? number : 0;
}

static bool is_network(MMDB_entry_data_s data) { return network_number(data) != 0; }

static MMDB_entry_data_s find(record_reader *reader, record_path *paths, bool (*fits)(MMDB_entry_data_s)) {
    for (; (*paths)[0] && reader->status == MMDB_SUCCESS; paths++) {
        MMDB_entry_data_s data;
        int status = MMDB_aget_value(reader->entry, &data, *paths);
        if (status == MMDB_LOOKUP_PATH_DOES_NOT_MATCH_DATA_ERROR) continue;
        reader->status = status;
        if (status == MMDB_SUCCESS && data.has_data && fits(data)) return data;
    }
    return (MMDB_entry_data_s){0};
}

static redoubt_mmdb_text find_text(record_reader *reader, record_path *paths) {
    MMDB_entry_data_s data = find(reader, paths, is_filled_text);
    return data.has_data ? (redoubt_mmdb_text){data.utf8_string, data.data_size} : (redoubt_mmdb_text){0};
}

static void read_flag(record_reader *reader, record_path *paths, unsigned kind, unsigned *flags, unsigned *found) {
    MMDB_entry_data_s data = find(reader, paths, is_flag);
    if (!data.has_data) return;
    *found |= kind;
    if (is_text(data) ? is_word(data, "true") || is_word(data, "1") : data.boolean) *flags |= kind;
}

int redoubt_mmdb_read(MMDB_entry_s *entry, unsigned wanted, redoubt_mmdb_facts *facts, unsigned *found) {
    record_reader reader = {entry, MMDB_SUCCESS};
    bool may_be_owner = wanted & REDOUBT_MMDB_NETWORK && find(&reader, owner_number_paths, is_network).has_data;
    if (may_be_owner) facts->provider = find_text(&reader, owner_name_paths);
    if (!facts->provider.bytes) {
        facts->country = find_text(&reader, country_paths);
        facts->provider = find_text(&reader, provider_paths);
    }
    if (wanted & REDOUBT_MMDB_NETWORK) facts->network = network_number(find(&reader, network_paths, is_network));
    if (facts->country.bytes) *found |= REDOUBT_MMDB_COUNTRY;
    if (facts->provider.bytes) *found |= REDOUBT_MMDB_PROVIDER;
    if (facts->network) *found |= REDOUBT_MMDB_NETWORK;

    // Few records have the flag for Tor, so any flag in the sample makes all of them worth a look.
    if (!(wanted & (REDOUBT_MMDB_VPN | REDOUBT_MMDB_TOR | REDOUBT_MMDB_HOSTING))) return reader.status;
    read_flag(&reader, vpn_paths, REDOUBT_MMDB_VPN, &facts->flags, found);
    read_flag(&reader, tor_paths, REDOUBT_MMDB_TOR, &facts->flags, found);
    read_flag(&reader, hosting_paths, REDOUBT_MMDB_HOSTING, &facts->flags, found);
    if (is_word(find(&reader, use_paths, is_filled_text), "hosting")) {
        facts->flags |= REDOUBT_MMDB_HOSTING;
        *found |= REDOUBT_MMDB_HOSTING;
    }
    return reader.status;
}
