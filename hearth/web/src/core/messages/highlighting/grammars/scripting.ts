// Prism grammars for scripting languages.
import "prismjs/components/prism-python.js";
import "prismjs/components/prism-gdscript.js";
import "prismjs/components/prism-ruby.js";
import "prismjs/components/prism-lua.js";
import "prismjs/components/prism-perl.js";
import "prismjs/components/prism-php.js";
import "prismjs/components/prism-r.js";
import "prismjs/components/prism-julia.js";
