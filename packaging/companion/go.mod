module hearth/companion

go 1.26.0

require (
	fyne.io/systray v1.12.2
	github.com/godbus/dbus/v5 v5.2.4
	github.com/jezek/xgb v1.1.1
	github.com/jfreymuth/pulse v0.1.1
	github.com/zalando/go-keyring v0.2.9
	golang.org/x/sys v0.51.0
)

require github.com/danieljoos/wincred v1.2.3 // indirect
