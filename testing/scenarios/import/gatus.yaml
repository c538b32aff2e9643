alerting:
  ntfy: { topic: watch }
endpoints:
  - name: Käse-Shop
    group: shop
    url: HTTPS://shop.example.com/health
    interval: 2m
    headers: { Accept: application/json }
    client: { timeout: 5s, ignore-redirect: yes }
    conditions:
      - "[STATUS] == 200"
      - "[BODY].status == UP"
      - "[BODY].name == pat(shop*)"
      - "[BODY].region == any(eu, us)"
      - "len([BODY].nodes) >= 2"
      - "has([BODY].errors) == false"
      - "[response_time] < 300"
      - "[CERTIFICATE_EXPIRATION] > 240h"
      - "[DOMAIN_EXPIRATION] > 720h"
    alerts:
      - type: ntfy
  - name: resolver
    url: 192.0.2.53
    dns: { query-name: shop.example.com, query-type: A }
    conditions: ["[BODY] == 192.0.2.10", "[DNS_RCODE] == NOERROR"]
  - { name: router, url: "icmp://router.example.com", interval: 30s, conditions: ["[CONNECTED] == true"] }
  - { name: database, url: "tcp://db.example.com:5432", conditions: ["[CONNECTED] == true"] }
  - { name: mail, url: "starttls://mail.example.com:587", conditions: ["[CERTIFICATE_EXPIRATION] > 48h"] }
  - { name: shell, url: "ssh://jump.example.com:22", conditions: ["[CONNECTED] == true"] }
  - { name: prices, url: "wss://shop.example.com/prices", body: EUR, conditions: ["[BODY] == pat(*EUR*)"] }
  - { name: cart, url: "grpcs://cart.example.com:443", conditions: ["[BODY].status == SERVING"] }
  - { name: game, url: "udp://game.example.com:27015", body: status, conditions: ["[CONNECTED] == true"] }
