module synod.example/interop-consul-agent

go 1.26.0
