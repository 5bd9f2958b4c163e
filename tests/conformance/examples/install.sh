# shellcheck shell=sh
# Installs the programs that the slow tests of this folder run, from the packages of their authors.
# packaging/test-deps.sh sources this file.

environment() {
    python -m venv --without-pip . && python -m pip --python bin/python install -q --no-compile "$@"
}

red() { environment pip Red-DiscordBot==3.5.26; }

pycord() { environment py-cord==2.8.1; }

hikari() {
    python -m pip download -q --no-deps --no-binary hikari hikari==2.7.0 &&
        tar -x -z -f hikari-2.7.0.tar.gz --strip-components 2 hikari-2.7.0/examples &&
        python -m pip install -q --no-compile --target packages numpy==2.3.2 pydub==0.25.1
}

# The project that `npm create discord-bot` writes.
template() {
    npm pack create-discord-bot@1.0.0 &&
        tar -x -z -f create-discord-bot-1.0.0.tgz --strip-components 3 package/template/JavaScript/src &&
        echo '{"type": "module"}' >package.json &&
        npm install discord.js@14.29.0 @discordjs/core@2 zod@3
}

discordgo() {
    module=github.com/bwmarrin/discordgo
    go mod init examples && go get "$module@v0.29.0" || return 1
    source=$(go list -m -f '{{.Dir}}' "$module")
    sed -n '/^package main$/,/^}$/p' "$root/docs/bots/libraries.md" >hearth.txt
    for example in "$source"/examples/*/; do
        name=$(basename "$example")
        mkdir -p "source/$name" && cp "$source/examples/$name/main.go" "source/$name" &&
            cp hearth.txt "source/$name/hearth.go" || return 1
    done
    cp "$source/examples/airhorn/airhorn.dca" .
    go build -p 1 -ldflags=-w -o . ./source/...
}

# One of those examples, without our addresses.
pingpong() {
    go mod init examples && go get github.com/bwmarrin/discordgo@v0.29.0 &&
        cp "$(go list -m -f '{{.Dir}}' github.com/bwmarrin/discordgo)/examples/pingpong/main.go" . &&
        go build -ldflags=-w -o pingpong .
}

provide examples/red-3.5.26 red
provide examples/hikari-2.7.0 hikari
provide examples/create-discord-bot-1.0.0-14.29.0 template
provide examples/py-cord-2.8.1 pycord
provide examples/discordgo-0.29.0 discordgo
provide examples/pingpong-0.29.0 pingpong
provide examples/jda-6.5.0 jars tests/conformance/examples/jda.xml
