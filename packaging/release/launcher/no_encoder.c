/* Replaces the HEVC encoder that libheif links to. Hearth only decodes, so no package contains x265. */

/* The build defines API_GET, because the name ends with the encoder's version. */
const void *API_GET(int bit_depth) { return 0; }

void x265_cleanup(void) {}
