// Prism grammars for natively compiled languages.
import "prismjs/components/prism-c.js";
import "prismjs/components/prism-cpp.js";
import "prismjs/components/prism-objectivec.js";
import "prismjs/components/prism-glsl.js";
import "prismjs/components/prism-go.js";
import "prismjs/components/prism-rust.js";
import "prismjs/components/prism-zig.js";
import "prismjs/components/prism-swift.js";
import "prismjs/components/prism-haskell.js";
import "prismjs/components/prism-elm.js";
