// Two public keys, and tokens that the openssl tool has signed with them.
#pragma once

#include <array>
#include <string_view>

namespace troupe::test {

inline constexpr std::string_view token_keys =
    "{\"keys\": [{\"kty\": \"RSA\", \"kid\": \"rsa\", \"n\": \"lqrzc2azJZPZ-X75doESWPqonyA"
    "36IHzEcyter9XMcy4bfhFLaFvTKkUiSG92aD8hmyAo2EKdLqI3mnSfM_3wyqz6fx0MTpLVZD"
    "KJFQG5qC8ioqzaemJ3x1TjUY7sIkOduWDGzXVGSn3hrzMzTE68sQsNlImniXAsI5GSnEhw_s"
    "4ZSYMiN7KmhL2QX51NzdS6dWxeB936KEkXW1D44mL9F1Yvuylzc6slcQgxJwjHwf6dzKE9m-"
    "H6pZCrR48T251VUM3_Ngs_ALIjKcnY6yq2yExDk9PON5Z-st9WR6EPK869TvwshjUv6QKWDj"
    "RzRvFvtCiTYt8_grMf_9c-Q0F_Q\", \"e\": \"AQAB\"}, {\"kty\": \"EC\", \"kid\": \"ec\", \""
    "crv\": \"P-256\", \"x\": \"2fc0tjR6BOOpFTr2V2SApCtUO_n2g7RU3p99-MrSzro\", \"y\": "
    "\"SXbvE-2eCm-pTt7eLHQtwX_zIql_ikoZ-m59SVHsSZs\"}]}";
inline constexpr std::string_view rs256_token =
    "eyJhbGciOiAiUlMyNTYiLCAia2lkIjogInJzYSJ9.eyJpc3MiOiAiaHR0cHM6Ly9pZC5leGF"
    "tcGxlIiwgInN1YiI6ICJhbGljZSIsICJhdWQiOiBbInRyb3VwZSJdLCAiaWF0IjogMTAwMCw"
    "gImV4cCI6IDIwMDB9.gAJqFT9jouC87p9_tVFfKUcgkoj2qWcA4hO4zfPQx57BFid8gsd00w"
    "aqSO-ymQDVxFy5f471RTnwRXvaZ8ia-JcvkO3KzzDfWmvoZa2XsAkr9fNwZQCym-KxQVerFd"
    "AX_xYakLLingog4lgiCl6y4mo4QrTEx5CxkvjUS6vBwoT1TDhrx1xA6y5HJUR4om_cKlFmMZ"
    "WvjKxI5kq5KCBPatGMxoniuRgCrFih4O4JiQUzxl4F3AovUQM_QsXs2LwfR2PNmY5FigjRSz"
    "vgy2HWIPwfm13xlHFMM7r19YpIZb0_LKM2FpiHDBRgEatZaVVWI1IeHeALyRFvoMvDVFQA2w";
inline constexpr std::string_view ps256_token =
    "eyJhbGciOiAiUFMyNTYiLCAia2lkIjogInJzYSJ9.eyJpc3MiOiAiaHR0cHM6Ly9pZC5leGF"
    "tcGxlIiwgInN1YiI6ICJhbGljZSIsICJhdWQiOiBbInRyb3VwZSJdLCAiaWF0IjogMTAwMCw"
    "gImV4cCI6IDIwMDB9.BRSlfldQwjcDhI6q43PUW35oi9e_KGZq3-GsucxD85KzA6t-SRCeT7"
    "OrJwAAr4Rk8LJWZ19QI7hp72IjH82gC_cdnfPRQ_k0J1tlX0PzNOVVdaBQVmYw7ujnBtJ7U7"
    "lWRRAAe-5YsVGZl-f-t9xxQ76TKdnZTZZFT1fVVPo2vFD4dkc9iYRRuP8UpJz8Sdpownxe20"
    "G-FtndIcoVlTaIkjdUnvobmu-ex7VssbucaKdU7oCc8uZ-oBzjEgdJA82pdHccCuWzRfqwud"
    "wHyD66V0-0pIi1SIFsmSa8AS6J6UIUoVGOWP20A3QBfp6QkQos2rdVUNOoh9JArXYYGnd1MA";
inline constexpr std::string_view es256_token =
    "eyJhbGciOiAiRVMyNTYiLCAia2lkIjogImVjIn0.eyJpc3MiOiAiaHR0cHM6Ly9pZC5leGFt"
    "cGxlIiwgInN1YiI6ICJhbGljZSIsICJhdWQiOiBbInRyb3VwZSJdLCAiaWF0IjogMTAwMCwg"
    "ImV4cCI6IDIwMDB9.r7AzhCijKn068pI9aeoId237hrJZ6MHh6Ju54FBkmy1Mk2rybMxwCTJ"
    "yZo-_qa2zgiw3UcY4qfIz62L3vgOpqQ";
inline constexpr std::array signed_tokens{rs256_token, ps256_token, es256_token};

} // namespace troupe::test
