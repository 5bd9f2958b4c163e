// Prism grammars for data, queries and configuration.
import "prismjs/components/prism-json.js";
import "prismjs/components/prism-yaml.js";
import "prismjs/components/prism-toml.js";
import "prismjs/components/prism-ini.js";
import "prismjs/components/prism-nginx.js";
import "prismjs/components/prism-sql.js";
import "prismjs/components/prism-diff.js";
