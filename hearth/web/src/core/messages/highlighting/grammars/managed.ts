// Prism grammars for languages that run on a virtual machine.
import "prismjs/components/prism-java.js";
import "prismjs/components/prism-groovy.js";
import "prismjs/components/prism-kotlin.js";
import "prismjs/components/prism-scala.js";
import "prismjs/components/prism-dart.js";
import "prismjs/components/prism-csharp.js";
import "prismjs/components/prism-elixir.js";
