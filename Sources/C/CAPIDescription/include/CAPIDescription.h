#ifndef REDOUBT_C_API_DESCRIPTION_H
#define REDOUBT_C_API_DESCRIPTION_H

/// The description of the API that every node serves: the file `openapi.yaml` (OpenAPI 3.1, UTF-8) as it was when the
/// program was built, with a zero byte at its end.
const char *redoubt_openapi(void);

#endif
